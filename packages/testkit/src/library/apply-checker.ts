import type { AnyMachine, ApplyContext, ReadonlyState, State } from '@flotilla/library/assemble';
import { CheckFailure } from '../checkers/failure.ts';

/** What one call of `apply` received and did, as text. */
type Run = Readonly<Record<'command' | 'result' | 'effect', string>>;

/** Characters that a report shows on each side of the first difference. */
const EXCERPT = 100;

/**
 * Compares every call of `apply` with the first call for the same command, on any node and in any replay. The nodes
 * compare only their writes, and only at intervals.
 */
export class ApplyChecker {
  readonly #first = new Map<number, { readonly node: string; readonly run: Run }>();
  readonly #fail: (failure: CheckFailure) => void;

  /** A failure cannot be thrown, because the node would take it for the command's error. */
  constructor(fail: (failure: CheckFailure) => void) {
    this.#fail = fail;
  }

  /** Returns a machine that behaves like the given one, and is checked. */
  watch(node: string, machine: AnyMachine): AnyMachine {
    const checked = (
      command: unknown,
      context: ApplyContext,
      apply: () => unknown,
      effect: () => string,
    ): unknown => {
      const input = `${textOf(command)} at ${context.timeMs}`;
      let result: unknown;
      try {
        result = apply();
      } catch (error) {
        this.#compare(node, context.index, { command: input, result: 'an exception', effect: 'none' });
        throw error;
      }
      this.#compare(node, context.index, { command: input, result: textOf(result), effect: effect() });
      return result;
    };
    if ('initial' in machine) {
      return {
        initial: () => machine.initial(),
        ...(machine.snapshot && { snapshot: machine.snapshot.bind(machine) }),
        ...(machine.restore && { restore: machine.restore.bind(machine) }),
        apply: (state: unknown, command: unknown, context: ApplyContext) =>
          checked(
            command,
            context,
            () => machine.apply(state, command, context),
            () => stateText(machine, state),
          ),
      };
    }
    return {
      apply(state: State, command: unknown, context: ApplyContext) {
        const writes: string[] = [];
        const apply = (): unknown => machine.apply(recording(state, writes), command, context);
        return checked(command, context, apply, () => writes.join(', ') || 'none');
      },
    };
  }

  #compare(node: string, index: number, run: Run): void {
    const first = this.#first.get(index);
    if (first === undefined) {
      this.#first.set(index, { node, run });
      return;
    }
    const part = (['command', 'effect', 'result'] as const).find((name) => first.run[name] !== run[name]);
    if (part === undefined) return;
    const story = [
      `command: ${run.command.slice(0, 2 * EXCERPT)}`,
      ...difference([`${part} on ${first.node}`, first.run[part]], [`${part} on ${node}`, run[part]]),
    ];
    const who = first.node === node ? `two runs of ${node}` : `${first.node} and ${node}`;
    this.#fail(
      part === 'command'
        ? new CheckFailure('agreement', `${who} received different commands as number ${index}`, story)
        : new CheckFailure('determinism', `${who} applied command ${index} differently`, story),
    );
  }
}

function recording(state: State, writes: string[]): State {
  return {
    get: (key) => state.get(key),
    scan: (range) => state.scan(range),
    put(key, value) {
      state.put(key, value);
      writes.push(`put ${textOf(key)} ${textOf(value)}`);
    },
    delete(key) {
      state.delete(key);
      writes.push(`delete ${textOf(key)}`);
    },
  };
}

/** The whole state of a machine. `view` is what its reads receive. */
export function stateText(machine: AnyMachine, view: unknown): string {
  if (!('initial' in machine)) return textOf((view as ReadonlyState).scan());
  return textOf(machine.snapshot === undefined ? view : machine.snapshot(view));
}

/** One line for each text, around their first difference. */
export function difference(
  ...texts: [[label: string, text: string], [label: string, text: string]]
): string[] {
  const [[, left], [, right]] = texts;
  let at = 0;
  while (at < left.length && left[at] === right[at]) at++;
  const from = Math.max(0, at - EXCERPT);
  return texts.map(([label, text]) => `${label}: ${from > 0 ? '…' : ''}${text.slice(from, at + EXCERPT)}`);
}

function textOf(value: unknown): string {
  try {
    return JSON.stringify(value, plain) ?? 'undefined';
  } catch {
    return 'a value with a cycle';
  }
}

function plain(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // A `Buffer` has already been converted, and must equal the `Uint8Array` that a snapshot restores.
  const original = this[key];
  if (original instanceof Uint8Array || original instanceof Map || original instanceof Set)
    return [...original];
  return typeof value === 'bigint' ? `${value}n` : value;
}
