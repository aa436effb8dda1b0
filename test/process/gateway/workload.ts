import type { Prng } from '@flotilla/base';

const KEYS = ['a', 'b', 'ab', 'abc', 'c-d', '{t}1', '{t}2', '\xff\x00', '\xfe\x00', '\r\n', '*', '[x]'];
const INTEGERS = '0 1 -1 7 42 -300 9007199254740993 9223372036854775807 -9223372036854775808'.split(' ');
const NOT_INTEGERS = ['', 'x', '01', '-0', '+1', ' 1', '1.5', '9223372036854775808'];
/** Binary fractions, which both servers add exactly. */
const FLOATS = ['0.5', '-1.25', '3', '1e2', '+.125', '2.', '-25E-2', '', 'x', '1 ', 'nan'];
const GLOB_PARTS = [
  '*',
  '*',
  '?',
  'a',
  'b',
  '[a-c]',
  '[c-a]',
  '[^a]',
  '\\*',
  '[\\]x]',
  '\\[',
  '[',
  ']',
  '\\',
  '\xff',
];

/** A word in lower case names a generator below. */
const ONE_KEY =
  `GET key, SET key value, SET key integer, SET key value options, SET key value options, SETNX key value,
  SETEX key ex value, PSETEX key px value, GETSET key value, GETDEL key, GETEX key options, APPEND key value, STRLEN key,
  GETRANGE key index index, SUBSTR key index index, SETRANGE key index value, INCR key, DECR key, INCRBY key integer,
  DECRBY key integer, INCRBYFLOAT sum float, EXPIRE key ex conditions, PEXPIRE key px conditions,
  EXPIREAT key exat conditions, PEXPIREAT key pxat conditions, PERSIST key, TTL key, PTTL key, EXPIRETIME key,
  PEXPIRETIME key, TYPE key, DEL key, EXISTS key, PING, PING value, ECHO value, SELECT database, UNWATCH`.split(
    /,\s+/,
  );
const MANY_KEYS =
  `MGET keys, MSET pairs, MSETNX pairs, DEL keys, UNLINK keys, EXISTS keys, TOUCH keys, RENAME key key,
  RENAMENX key key, COPY key key, COPY key key DB 0 REPLACE, COPY key key DB database`.split(/,\s+/);
const SCRIPTS = [
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
  "redis.call('set', KEYS[1], 0, 'PX', 7200000000000, 'NX') return redis.pcall('incrby', KEYS[1], ARGV[1])",
  "return math.floor(redis.call('pttl', KEYS[1]) / 3600000 + 0.5)",
  "local a, b = unpack(redis.call('mget', unpack(KEYS))) return a and b and redis.call('mset', KEYS[1], b, KEYS[2], a)",
];
const INVALID =
  `GET, SET key, TTL key key, MSET key value key, PING A B, COPY key key DB, EXEC, DISCARD`.split(/,\s+/);
const SESSION =
  `KEYS pattern, CLIENT SETNAME integer, CLIENT GETNAME, CLIENT, ACL WHOAMI, SCAN 0 COUNT 0, HELLO 4,
  CONFIG GET DATABASE?, FLUSHDB X`.split(/,\s+/);

/** Random commands on the keys with one prefix. It avoids the documented differences from Redis. */
export class Workload {
  readonly #random: Prng;
  readonly #prefix: string;
  readonly #startSeconds = Math.floor(Date.now() / 1000);
  #expiries = 0;
  readonly #generators: Readonly<Record<string, () => string | string[]>> = {
    key: () => this.#prefix + this.#pick(KEYS),
    keys: () => this.#repeat(1, 4, () => this.#expand('key')),
    pairs: () => this.#repeat(1, 4, () => this.#expand('key value')),
    sum: () => `${this.#prefix}sum`,
    float: () => this.#pick(FLOATS),
    integer: () => this.#pick(this.#random.chance(0.85) ? INTEGERS : NOT_INTEGERS),
    index: () => (this.#random.chance(0.95) ? String(this.#random.below(24) - 10) : 'x'),
    database: () => this.#pick(this.#random.chance(0.8) ? ['0'] : ['1', '1', '15', '16', '-1', 'x']),
    value: () =>
      this.#random.chance(0.5)
        ? this.#expand('integer')
        : String.fromCharCode(...this.#repeat(0, 20, () => [this.#random.below(256)])),
    options: () =>
      this.#repeat(0, 3, () =>
        this.#expand(
          this.#pick([
            'NX',
            'Xx',
            'GET',
            'KEEPTTL',
            'PERSIST',
            'EX ex',
            'Px px',
            'EXAT exat',
            'PXAT pxat',
            'EX',
          ]),
        ),
      ),
    conditions: () => this.#repeat(0, 2, () => [this.#pick(['NX', 'XX', 'GT', 'gt', 'LT', 'lt', 'X'])]),
    ex: () => this.#time(0, 1),
    px: () => this.#time(0, 1000),
    exat: () => this.#time(this.#startSeconds, 1),
    pxat: () => this.#time(this.#startSeconds, 1000),
    pattern: () => this.pattern(),
  };

  constructor(random: Prng, prefix: string) {
    this.#random = random;
    this.#prefix = prefix;
  }

  pipeline(): string[][] {
    return this.#repeat(1, 100, () => {
      if (this.#random.chance(0.02)) return this.#transaction();
      return [
        this.#random.chance(0.02) ? this.#expand(this.#pick([...SESSION, ...INVALID])) : this.#command(),
      ];
    });
  }

  pattern(): string {
    return this.#prefix + this.#repeat(1, 3, () => [this.#pick(GLOB_PARTS)]).join('');
  }

  #transaction(): string[][] {
    // One command cannot create and delete a watched key, unless its expiry has passed.
    const watch = [this.#expand('WATCH keys'), this.#command()].filter((words) => !words.includes('1000'));
    const mistakes = ['MULTI', 'WATCH key', 'GET', 'MSET key value key'];
    return [
      ...(this.#random.chance(0.5) ? watch : []),
      ['MULTI'],
      ...this.#repeat(0, 8, () => [
        this.#random.chance(0.03) ? this.#expand(this.#pick(mistakes)) : this.#command(),
      ]),
      [this.#random.chance(0.9) ? 'EXEC' : 'DISCARD'],
    ];
  }

  #command(): string[] {
    return this.#random.chance(0.02) ? this.#script() : this.#plainCommand();
  }

  /** A typical script, or one that runs any command on declared or undeclared keys. */
  #script(): string[] {
    const command = this.#plainCommand();
    const keys = this.#expand('key key');
    if (this.#random.chance(0.3) || /TTL|TIME|UNWATCH/.test(command[0] as string))
      return ['EVAL', this.#pick(SCRIPTS), '2', ...keys, ...this.#expand('value')];
    const name = this.#random.chance(0.2) ? 'EVAL_RO' : 'EVAL';
    const declared = this.#random.chance(0.5) ? ['1', command[1] ?? ''] : ['0'];
    return [name, `return redis.${this.#pick(['call', 'pcall'])}(unpack(ARGV))`, ...declared, ...command];
  }

  #plainCommand(): string[] {
    return this.#expand(this.#pick(this.#random.chance(0.08) ? MANY_KEYS : ONE_KEY));
  }

  /** Valid times have passed, or are hours from now and from each other, so that no reply depends on timing. */
  #time(origin: number, perSecond: number): string {
    if (this.#random.chance(0.15))
      return this.#pick(['0', '-5', 'x', origin > 0 ? '1000' : '9223372036854775807']);
    const hours = 1 + ((++this.#expiries * 37_199) % 100_003);
    return String((origin + 3600 * hours) * perSecond);
  }

  #expand(template: string): string[] {
    return template.split(' ').flatMap((word) => this.#generators[word]?.() ?? word);
  }

  #pick(choices: readonly string[]): string {
    return choices[this.#random.below(choices.length)] as string;
  }

  #repeat<T>(least: number, most: number, make: () => T[]): T[] {
    return Array.from({ length: least + this.#random.below(most - least + 1) }, make).flat();
  }
}
