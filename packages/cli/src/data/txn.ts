import { plural } from '@flotilla/base';
import { defineCommand } from '../framework/command-spec.ts';
import { CommandFailure } from '../framework/failure.ts';
import { parseOption } from '../framework/globals.ts';
import { inputName, openInput, STANDARD_INPUT } from '../framework/stdin.ts';
import { refuseCollectionKey } from './collection-keys.ts';
import { decodeInput } from './transfer/decode.ts';
import { readLines } from './transfer/line-reader.ts';

/** The `txn` command: one atomic request, as JSON. */

/** Enough for the largest transaction in hexadecimal. */
const TEXT_LENGTH_MAX = 8 * 1024 * 1024;
const SHAPE =
  '{"checks": [{"key": "a", "version": 0}], "writes": [{"type": "put", "key": "a", "value": "1"}]}';

export const txnCommand = defineCommand({
  usage: 'txn [file]',
  summary:
    'apply JSON checks and writes atomically (default: standard input); exits 1 if a check or a bound fails',
  examples: ['txn transfer.json', 'txn --json < transfer.json'],
  input: [
    '{',
    '  "checks": [{"key": "a", "version": 0}, {"key": "b", "value": "old"}],',
    '  "writes": [',
    '    {"type": "put", "key": "a", "value": "1", "ttl": "30s"},',
    '    {"type": "delete", "key": "b"},',
    '    {"type": "append", "key": "c", "value": "more"},',
    '    {"type": "increment", "key": "d", "by": -1, "min": 0, "max": 9}',
    '  ],',
    '  "requestId": "order/7", "requestTtl": "24h", "results": true',
    '}',
    'A check has version (0: absent), createVersion or value. keyHex and valueHex',
    'hold bytes. Optional: requestId applies the request only once, requestTtl makes',
    'the ID expire, and results prints the value after each increment.',
  ],
  async run(context, [file = STANDARD_INPUT]) {
    const { output, io } = context;
    const name = inputName(file);
    let text = '';
    for await (const line of readLines(decodeInput(openInput(file, io)))) {
      if (line.text === undefined) throw new CommandFailure(`${name}, line ${line.number}: ${line.fault}`);
      text += `${line.text}\n`;
      if (text.length > TEXT_LENGTH_MAX)
        throw new CommandFailure(`${name} is larger than any transaction: split it`);
    }
    if (text.trim() === '') throw new CommandFailure(`${name}: the input is empty: expected ${SHAPE}`);
    const { commitAtomicRequest, parseAtomicRequest } = await import('@flotilla/gateway/atomic-request');
    const request = parseOption(name, () => parseAtomicRequest(text));
    for (const { key } of request.writes) await refuseCollectionKey(key);
    const result = await commitAtomicRequest(await context.database(), request);
    const [checks, writes] = [request.checks.length, request.writes.length];
    if (output.json) return output.value({ ...result, checks, writes });
    if (result.repeated) return output.line('nothing changed: this request ID was already applied');
    await output.line(`committed ${plural(writes, 'write')} after ${plural(checks, 'check')}`);
    for (const value of result.increments) await output.line(value);
  },
});
