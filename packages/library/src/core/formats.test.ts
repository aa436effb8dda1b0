import { hexEncode, Xxh64 } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { type EntryBody, entryMessage } from './formats.ts';
import { LibraryMachine } from './state/machine.ts';
import { mapProgram } from './state/map-program.ts';
import { MemoryProgram } from './state/memory-program.ts';
import type { Program } from './state/program.ts';
import { encodeValue } from './value-codec.ts';

// These bytes are format 1. Nodes of different versions compare digests of them, so they must never change.

const commands = [
  { seat: 'é', at: new Date(1_000), list: [1.5, -1, null, undefined, Uint8Array.of(7)] },
  'x',
];
const bodies: readonly EntryBody[] = [
  { kind: 'open', nonce: 9 },
  { kind: 'commands', sessionId: 1, sequence: 1, commands: commands.map(encodeValue) },
  {
    kind: 'members',
    sessionId: 1,
    sequence: 2,
    request: { kind: 'add', id: 'b', incarnation: 'j', isEmpty: true },
  },
];
const entries = bodies.map((body) => entryMessage.encode({ timeMs: 5, raftId: 1, body }));

function storedBy(program: Program): Record<string, string> {
  const stored: Record<string, string> = {};
  const store: Partial<StateStore> = {
    get: () => undefined,
    scan: () => {},
    put: (key, value) => Object.assign(stored, { [hexEncode(key)]: hexEncode(value) }),
    delete: () => {},
  };
  const machine = new LibraryMachine({
    store: store as StateStore,
    prefix: Uint8Array.of(),
    hasher: new Xxh64(),
    program,
    members: () => [{ raftId: 1, storeId: 'a', storeIncarnation: 'i' }],
    takeCalls: () => undefined,
    onApplied: undefined,
  });
  machine.load();
  for (const [at, entry] of entries.entries()) machine.apply(at + 1, entry);
  machine.flush();
  return stored;
}

test('entries keep their bytes', () => {
  expect(entries.map((entry) => hexEncode(entry))).toMatchInlineSnapshot(`
    [
      "0105000000000000000100000000000000000900000000000000",
      "01050000000000000001000000000000000101000000000000000100000000000000020000002900000083a473656174a2c3a9a26174d6ff00000001a46c69737495cb3ff8000000000000ffc0d40000c4010702000000a178",
      "010500000000000000010000000000000002010000000000000002000000000000000001006201006a01",
    ]
  `);
});

test('a map keeps its stored form and its digest', () => {
  const program = mapProgram({
    apply: (state, command) => (command === 'x' ? state.delete('x') : state.put('k', command)),
  });
  expect(storedBy(program)).toMatchInlineSnapshot(`
    {
      "00": "010002000000000000000500000000000000f0aeb65547c4eb080101000000000000000100610100690200000000000000010300000000000000020000000000000001006201006a000000000000000000010100000000000000090000000000000001000000000000000200000000000000",
      "016b": "83a473656174a2c3a9a26174d6ff00000001a46c69737495cb3ff8000000000000ffc0d40000c40107",
    }
  `);
});

test('an object in memory keeps its stored form and its digest', () => {
  const machine = { initial: () => [], apply: (state: unknown[], command: unknown) => state.push(command) };
  expect(storedBy(new MemoryProgram(machine, { log: () => {} }))).toMatchInlineSnapshot(`
    {
      "00": "010102000000000000000500000000000000adbd28ff32b8a83a0101000000000000000100610100690200000000000000010300000000000000020000000000000001006201006a000000000000000000010100000000000000090000000000000001000000000000000200000000000000",
      "01733030303030303030": "9283a473656174a2c3a9a26174d6ff00000001a46c69737495cb3ff8000000000000ffc0d40000c40107a178",
    }
  `);
});

test('an entry of a newer format is not mistaken for corruption', () => {
  expect(() => entryMessage.decode(Uint8Array.of(2))).toThrow('upgrade Flotilla');
});
