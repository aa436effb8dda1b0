import { ClientCore } from '@flotilla/client/core';
import { Op } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { KEYS, withKeys } from './fixture.ts';

test('a transaction whose scan lacks a key that a snapshot has seen runs again', () =>
  withKeys(
    async (db) => {
      const written = KEYS.slice(0, 4);
      const held = Promise.withResolvers<() => void>();
      const { submit } = ClientCore.prototype;
      using spy = vi.spyOn(ClientCore.prototype, 'submit').mockImplementation(function (
        this: ClientCore,
        step,
      ) {
        const send = (): void => submit.call(this, step);
        if ('op' in step && step.op === Op.commit) held.resolve(send);
        else send();
      });
      const counting = db.transaction(async (tx) => {
        const found = await tx.scan({ prefix: 'b/' }).toArray();
        for (const key of written) tx.put(key, `${found.length}`);
      });
      const commit = await held.promise;
      spy.mockRestore();
      const read = async (): Promise<(string | undefined)[]> => {
        await using snapshot = await db.snapshot({ prefix: '' });
        return (await snapshot.getMany(['b/1', ...written])).map((record) => record?.text());
      };
      await db.put('b/1', 'later');
      expect(await read()).toEqual(['later', 'old', 'old', 'old', 'old']);
      commit();
      await counting;
      expect(await read()).toEqual(['later', '1', '1', '1', '1']);
    },
    { shardCount: 64 },
  ));
