import type { ObjectPage, ObjectStore } from '@flotilla/ports';
import { expect, test, vi } from 'vitest';
import type { StoreContext } from '../node/context.ts';
import { Destination } from './destination.ts';
import { runTierTask } from './task.ts';

/** Lists a store that has these pages, by the token or the name that requests each. */
function listAll(pages: Readonly<Record<string, ObjectPage>>): unknown {
  const list: ObjectStore['list'] = (_, after, done, token) =>
    done({ ok: true, value: pages[token ?? after] as ObjectPage });
  const context = {
    ports: { openObjectStore: () => ({ list }) },
    isStopped: () => false,
  } as unknown as StoreContext;
  const done = vi.fn();
  runTierTask(context, new Destination(context, () => '/cold').listAll('a/'), done);
  return done.mock.lastCall?.[0];
}

const empty = (token?: string): ObjectPage => ({ objects: [], more: true, token });

test('a listing follows tokens through empty pages, and names where there is no token', () => {
  const result = listAll({
    '': empty('first'),
    first: empty('second'),
    second: { objects: [{ name: 'a/x', bytes: 1 }], more: true },
    'a/x': { objects: [{ name: 'a/y', bytes: 2 }], more: false },
  });
  expect(result).toEqual({ ok: true, value: new Map(Object.entries({ x: 1, y: 2 })) });
});

test.each<Record<string, ObjectPage>>([
  { '': empty() },
  { '': empty('first'), first: empty('second'), second: empty('first') },
])('a listing that does not advance fails (%#)', (pages) => {
  expect(listAll(pages)).toEqual({
    ok: false,
    problem: expect.stringContaining('without a new continuation token'),
  });
});
