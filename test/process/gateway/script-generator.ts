import type { Prng } from '@flotilla/base';

/** Shows results exactly, because a reply truncates numbers and ends at nil. The sign of NaN is unspecified. */
const SHOW = `local function show(...) local all = {} for at = 1, select('#', ...) do local v = select(at, ...)
  if type(v) == 'number' then v = v ~= v and 'nan' or ('%.17g'):format(v)
  elseif type(v) == 'table' then v = show(unpack(v)) elseif type(v) == 'userdata' then v = 'null'
  elseif type(v) ~= 'string' then v = tostring(v) end all[at] = v end return all end`;

/** Generates scripts that call the libraries with boundary values, and sometimes with invalid ones. */
export class ScriptGenerator {
  readonly #random: Prng;

  constructor(random: Prng) {
    this.#random = random;
  }

  next(): string {
    const subjects = [
      () => this.#arithmetic(),
      () => this.#format(),
      () => this.#parse(),
      () => this.#strings(),
      () => this.#struct(),
      () => this.#bits(),
      () => this.#serialize(),
      () => this.#replies(),
    ];
    return `${SHOW}\nreturn show(${this.#pick(...subjects)()})`;
  }

  #pick<T>(...choices: T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }

  #word(choices: string): string {
    return this.#pick(...choices.split('|'));
  }

  #some(most: number, make: () => string): string[] {
    return Array.from({ length: this.#random.below(most + 1) }, make);
  }

  #small(): number {
    return this.#random.below(24) - 6;
  }

  /** Within the range of a 64-bit integer. */
  #number(): string {
    const random = this.#random;
    const size = this.#pick(
      `${random.below(300)}`,
      `2^${this.#word('7|8|15|16|31|32|40|53|62')} + ${this.#word('-1|0|1|0.5|-0.5')}`,
      `${random.u32()} * ${random.below(2 ** 30)}`,
      `${random.u32()} / ${1 + random.below(1000)}`,
      this.#word('0|0.1|1e-7|1700000000000|1700000000000123|1e14|1e15'),
    );
    return `(${this.#word('||-')}(${size}))`;
  }

  /** An argument that C converts to an integer. The gateway follows x86-64 for numbers that do not fit. */
  #integer(): string {
    if (process.arch !== 'x64') return `math.abs${this.#number()} % 2^31`;
    if (this.#random.chance(0.9)) return this.#number();
    return this.#word("2^63|-2^63|2^63 + 2^40|2^64|1e300|1/0|-1/0|'1700000000000'|'0x100000000'|'x'|true");
  }

  #text(): string {
    return `'${this.#some(6, () => this.#word(String.raw`a|B|ab|12|-|.| |/|"|%|\000|\r|\n|\127|\200|\255`)).join('')}'`;
  }

  #arithmetic(): string {
    const [a, b] = [this.#number(), this.#number()];
    return this.#pick(
      `${a} ${this.#word('+|-|*|/|%|..|<|==')} ${b}`,
      `math.${this.#word('floor|ceil|abs|sqrt|modf|frexp|fmod|min|max|deg|rad')}(${a}, ${b})`,
      `tostring(${a}), table.concat({${a}, ${b}}, ' '), math.ldexp(${a}, ${this.#small()})`,
      `next({[${a}] = 1})`,
      `math.randomseed(${a}), math.random(), math.random(${this.#some(2, () => this.#number()).join()})`,
    );
  }

  #format(): string {
    const args: string[] = [];
    const fields = this.#some(3, () => {
      const conversion = this.#word('d|d|i|u|o|x|X|c|e|f|g|G|s|q');
      const isText = 'sq'.includes(conversion);
      args.push(isText ? this.#pick(this.#text(), this.#number()) : this.#integer());
      const flags = isText || conversion === 'c' ? '-' : '-|+| |#|0';
      return `%${this.#some(3, () => this.#word(flags)).join('')}${this.#word('||5|24')}${this.#word('|||.|.0|.3|.22')}${conversion}`;
    });
    return `string.format(${[`'${fields.join(this.#word('|:|%%d'))}'`, ...args].join()})`;
  }

  #parse(): string {
    const base = this.#pick(2, 8, 10, 16, 16, 36, 2 + this.#random.below(35));
    const digits = this.#some(this.#pick(12, 18, 70), () => this.#random.below(base).toString(base)).join('');
    const text = `'${this.#word('||| |-|+|0x|-0X')}${digits}${this.#word(String.raw`||||| |.5|e3|z|\0`)}'`;
    return this.#pick(
      `tonumber(${text}, ${base})`,
      `tonumber(${text}), tonumber(${this.#number()}, ${this.#pick(base, base, 1, 37)})`,
    );
  }

  #strings(): string {
    const text = this.#text();
    const position = () => this.#pick(`${this.#small()}`, this.#number());
    const pattern = `'${this.#some(3, () => this.#word('%a|%d+|(.)|()|%s*|[^a]-|%p|%z|%c|%u?|%x|^|$')).join('')}'`;
    return this.#pick(
      `string.${this.#word('sub|byte')}(${text}, ${position()}, ${position()})`,
      `string.${this.#word('find|match')}(${text}, ${pattern}, ${position()})`,
      `string.gsub(${text}, ${pattern}, ${this.#pick("'%0%1'", this.#number())})`,
      `string.${this.#word('upper|lower|reverse|len|rep')}(${text}, ${this.#small()})`,
    );
  }

  #struct(): string {
    const args: string[] = [];
    const fields = this.#some(4, () => {
      const option = this.#word('b|B|h|H|i|I|l|L|T|i3|I5|i6|i7|i8|I8|i9|i16|I16|f|d|s|c2|c0|x|i33|q|h2');
      if (option !== 'x') args.push(/^[sc]/.test(option) ? this.#text() : this.#integer());
      return this.#word('||>|<| |!|!4') + option;
    });
    const layout = `'${fields.join('')}'`;
    const packed = `struct.pack(${[layout, ...args].join()})`;
    return this.#pick(
      `${packed}, struct.unpack(${layout}, ${packed})`,
      `struct.unpack(${layout}, (${this.#text()} .. 'a'):rep(12), ${this.#random.below(9)})`,
      `struct.size(${layout})`,
    );
  }

  #bits(): string {
    const name = this.#word('tobit|bnot|bswap|band|bor|bxor|lshift|rshift|arshift|rol|ror|tohex');
    return `bit.${name}(${this.#number()}, ${name === 'tohex' ? this.#small() : this.#number()})`;
  }

  /** The order of fields is unspecified, so an object has one. */
  #value(depth: number): string {
    if (depth === 0) return this.#pick(this.#number(), this.#integer(), this.#text(), 'false');
    const inner = () => this.#value(this.#random.below(depth));
    return this.#pick(
      `{${this.#some(3, inner).join()}}`,
      `{[${this.#pick(this.#text(), `${this.#small()}`, this.#number())}] = ${inner()}}`,
    );
  }

  #serialize(): string {
    const value = this.#value(this.#random.below(3));
    const bytes = Array.from({ length: 8 }, () => this.#pick(0, 127, 128, 255));
    const type = 0xca + this.#random.below(10);
    // Redis decodes an unsigned number from 2^63 on as a negative one.
    if (type === 0xcf) bytes[0] = 127;
    const json = this.#word(
      String.raw`9007199254740993|-0|1e400|0x100000000|1.5E3|nan|null|"\ud83d\ude00"|01|,`,
    );
    return this.#pick(
      `cjson.encode(${value}), cjson.decode(cjson.encode(${value}))`,
      `cjson.decode([=[ [${json}] ]=])`,
      `cmsgpack.pack(${value}), cmsgpack.unpack(cmsgpack.pack(${value}))`,
      `cmsgpack.unpack_one(string.char(${type}, ${bytes.join()}))`,
    );
  }

  #replies(): string {
    const argument = this.#pick(this.#text(), this.#number());
    return this.#pick(
      `${this.#word("redis|_G.redis|loadstring('return redis')()")}.call('echo', ${argument})`,
      `next(redis.${this.#word('error_reply|status_reply')}(${argument}))`,
      `redis.sha1hex(${argument})`,
      `pcall(error, {err = ${argument}})`,
    );
  }
}
