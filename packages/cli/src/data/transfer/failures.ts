import type { Output } from '../../framework/output.ts';

/** Maximum failures reported when a load aborts. Other writes in flight usually fail for the same reason. */
const REPORTED_FAILURES_MAX = 3;

/** Reports failed lines immediately if the load continues, or in line order at the end if it aborts. */
export class Failures {
  readonly #output: Output;
  readonly #file: string;
  readonly #beforeReport: () => void;
  #kept: { readonly line: number; readonly message: string }[] = [];

  constructor(output: Output, file: string, beforeReport: () => void) {
    this.#output = output;
    this.#file = file;
    this.#beforeReport = beforeReport;
  }

  add(line: number, message: string, endsLoad: boolean): Promise<void> {
    if (endsLoad) this.#kept.push({ line, message });
    else this.#report(line, message);
    return this.#output.notesFlushed();
  }

  flush(): void {
    this.#kept.sort((left, right) => left.line - right.line);
    for (const { line, message } of this.#kept.slice(0, REPORTED_FAILURES_MAX)) this.#report(line, message);
    this.#kept = [];
  }

  #report(line: number, message: string): void {
    this.#beforeReport();
    const output = this.#output;
    const file = this.#file;
    if (output.json) output.note(JSON.stringify({ event: 'line-failed', file, line, message }));
    else output.note(`error: ${file}:${line}: ${message}`);
  }
}

/** Opening such a file again may continue at its end. */
const DESCRIPTOR = /^\/dev\/(stdin$|fd\/)/;

/** Whether a file can be checked before its first record is written. A stream has 0 `bytes`. */
export function isRereadable(file: string, bytes: number): boolean {
  return bytes > 0 && !DESCRIPTOR.test(file);
}
