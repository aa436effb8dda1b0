import { fileProblemOf, plural } from '@flotilla/base';
import { decodeInput } from '../data/transfer/decode.ts';
import { readLines } from '../data/transfer/line-reader.ts';
import { MALFORMED_INPUT } from '../data/transfer/source.ts';
import { type Context, defineCommand } from '../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../framework/failure.ts';
import { offline } from '../framework/inapplicable-flags.ts';
import { inputName, openInput, STANDARD_INPUT } from '../framework/stdin.ts';

/** Runs the simulator's checkers on a history recorded against a real cluster. */

/** Loaded lazily, because it imports the whole simulator. */
const loadTestkit = () => import('@flotilla/testkit');
type Testkit = Awaited<ReturnType<typeof loadTestkit>>;
type History = ReturnType<InstanceType<Testkit['HistoryReader']>['end']>;

const HISTORY = 'FLOTILLA_HISTORY';

/** The error for an unreadable history. Unlike a violation, it prints nothing to standard output. */
function unusable(place: string, why: string): CommandFailure {
  return new CommandFailure(`${place}: ${why}`, ExitCode.refused, HISTORY);
}

async function readHistory(file: string, { io }: Context, testkit: Testkit): Promise<History> {
  const reader = new testkit.HistoryReader();
  const name = inputName(file);
  let last = 0;
  try {
    for await (const { number, text, fault } of readLines(decodeInput(openInput(file, io)))) {
      last = number;
      if (text === undefined) throw unusable(`${name}, line ${number}`, fault);
      if (text.trimStart().startsWith('['))
        throw unusable(
          `${name}, line ${number}`,
          "this is a JSON array: write one operation per line, as jq -c '.[]' does",
        );
      reader.line(text);
    }
  } catch (error) {
    if (error instanceof testkit.InputError) throw unusable(`${name}, line ${last}`, error.message);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === MALFORMED_INPUT) throw unusable(name, message);
    const problem = fileProblemOf(error);
    throw problem === undefined ? error : new CommandFailure(problem.text, ExitCode.refused, HISTORY);
  }
  return reader.end();
}

export const checkCommand = defineCommand({
  usage: 'check <file>',
  summary:
    'check a recorded history for linearizability or strict serializability (- is standard input); exits 1 on a violation or invalid input',
  examples: ['check history.jsonl', 'check - < history.jsonl'],
  input: [
    'One JSON object per operation and line, in any order; see docs/reference/histories.md:',
    '{"client":"a","call":"put","key":"k","value":"1","invoked":1,"responded":2,"outcome":"ok"}',
    '{"client":"b","call":"get","key":"k","invoked":3,"responded":4,"outcome":"ok","result":"1"}',
  ],
  inapplicable: () => [offline('check')],
  async run(context, [file = STANDARD_INPUT]) {
    const { output } = context;
    const testkit = await loadTestkit();
    const history = await readHistory(file, context, testkit);
    const { transactions } = history;
    const operations = transactions?.length ?? history.operations.length + history.scans.length;
    // An empty history is linearizable, but it means that the recording failed.
    if (operations === 0) throw unusable(inputName(file), 'the history has no operations to check');
    try {
      testkit.checkHistory(history);
    } catch (error) {
      if (!(error instanceof testkit.CheckFailure)) throw error;
      const { checker, message, story } = error;
      if (output.json) await output.value({ operations, ok: false, checker, message, story });
      else await output.line(error.report());
      throw new QuietExit(ExitCode.refused);
    }
    if (output.json) return output.value({ operations, ok: true });
    if (transactions === undefined) await output.line(`${operations} operations: linearizable`);
    else await output.line(`${plural(operations, 'transaction')}: strictly serializable`);
  },
});
