// The entry point of a worker thread. It announces itself with one message, and then answers each job.
import { type MessagePort, parentPort } from 'node:worker_threads';
import { ELEMENT_BYTES, limits } from '../limits.ts';
import { Interpreter } from './interpreter.ts';
import type { FlatReply, Job, Outcome, Run } from './messages.ts';
import { ScriptData } from './script-data.ts';

const FLAG = '(?:no-writes|allow-oom|allow-stale|no-cluster|allow-cross-slot-keys)';
const SHEBANG = new RegExp(`^#!lua(?: +flags=(?:${FLAG}(?:,${FLAG})*)?)? *(?=\\r?\\n)`);
const MESSAGE_BYTES = 4096;

const port = parentPort as MessagePort;
let data: ScriptData | undefined;
const createInterpreter = () => Interpreter.create((words) => (data as ScriptData).run(words));
// The first instance and its first run compile the runtime, which must not count towards the time of a script.
let interpreter: Interpreter | undefined = await createInterpreter();
interpreter.run('return 1', [], [], 0);
let lastOwner: string | undefined;

function outcomeOf([kind, ...rest]: FlatReply): Outcome {
  if (kind === 'returned') {
    const changes = data?.changes ?? new Map();
    let bytes = (ELEMENT_BYTES * rest.length) / 2;
    for (const value of rest) if (typeof value === 'string') bytes += value.length;
    for (const { value = '' } of changes.values()) bytes += value.length;
    if (bytes <= limits.scriptResultBytes) return { kind, reply: rest, changes };
    return { kind: 'exceeded', message: `writes and returns more than ${limits.scriptResultBytes} bytes` };
  }
  const message = String(rest[0]).slice(0, MESSAGE_BYTES);
  if (kind === 'invalid') return { kind, message: `ERR Error compiling script (new function): ${message}` };
  return { kind: 'raised', message, line: Number(rest[1]) };
}

function run(lua: Interpreter, { source, call }: Job): Outcome {
  const [shebang = ''] = SHEBANG.exec(source) ?? [];
  const declaresNoWrites = shebang.includes('no-writes');
  if (call?.isReadOnly === true && shebang !== '' && !declaresNoWrites)
    return { kind: 'invalid', message: 'ERR Can not execute a script with write flag using *_ro command.' };
  data = call && new ScriptData(call, call.isReadOnly || declaresNoWrites);
  let outcome: Outcome;
  try {
    outcome = outcomeOf(
      lua.run(source.slice(shebang.length), call?.keys ?? [], call?.args ?? [], call?.seed),
    );
  } catch (error) {
    interpreter = undefined;
    const { message } = error as Error;
    outcome = {
      kind: 'exceeded',
      message: message.includes('OOM')
        ? 'needs more than 64 MiB of memory'
        : `exceeded a limit of Lua (${message})`,
    };
  }
  const missing = [...(data?.missing ?? [])];
  const pages = [...(data?.missingPages.values() ?? [])];
  const excess = data?.excess;
  data = undefined;
  if (missing.length + pages.length > 0) return { kind: 'incomplete', missing, pages };
  return excess === undefined ? outcome : { kind: 'exceeded', message: excess };
}

async function answer(job: Job): Promise<void> {
  // Memory that a script has freed is not cleared, so each credential gets a new instance.
  if (interpreter === undefined || job.owner !== (lastOwner ?? job.owner))
    interpreter = await createInterpreter();
  lastOwner = job.owner;
  const start = performance.now();
  const outcome = run(interpreter, job);
  port.postMessage({ outcome, ms: performance.now() - start } satisfies Run);
}

// A rejection ends the thread, which the pool reports.
port.on('message', (job: Job) => void answer(job));
port.postMessage('ready');
