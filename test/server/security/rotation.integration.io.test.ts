// @module-tag release
import { connect } from '@flotilla/client';
import { expect, test } from 'vitest';
import { pause } from '../../support/process/waits.ts';
import { Authority } from './certificates.ts';
import { SecureCluster } from './secure-cluster.ts';

const CALLERS = 4;

test.each(['roots', 'intermediates'])(
  'a rotation of the CA and of a shared token fails no call, with certificates from %s',
  async (issuers) => {
    const [old, next] = [await Authority.make(), await Authority.make()];
    const isDirect = issuers === 'roots';
    const oldIssuer = isDirect ? old : await old.throughIntermediate();
    const nextIssuer = isDirect ? next : await next.throughIntermediate();
    const [oldToken, nextToken] = ['old-0123456789abcdef', 'next-0123456789abcdef'];
    await using cluster = new SecureCluster();
    // The first step, in which everyone accepts both, changes no open connection.
    await cluster.start(oldIssuer, { ca: `${old.ca}\n${next.ca}`, tokens: `${nextToken}\n${oldToken}\n` });
    let ca = `${old.ca}\n${next.ca}`;
    let token = oldToken;
    let issued = await oldIssuer.issue(['flotilla://c1/client/web']);
    const settings = { endpoints: cluster.addressOf('s1'), timeoutMs: 30_000 };
    await using withToken = await connect({ ...settings, tls: () => ({ ca }), token: () => token });
    await using withCertificate = await connect({ ...settings, tls: () => ({ ca, ...issued }) });
    // Both clients reach the second group through a relay.
    await withToken.admin.join({ 1: cluster.ids, 2: ['s3'] });

    let isRotated = false;
    const applications = [withToken, withCertificate].map(async (db, at) => {
      const keys = Array.from({ length: 16 }, (_, index) => `${at}/${index}`);
      const watch = db.watch({ prefix: `${at}/` });
      await watch.ready;
      await using lock = await db.lock(`job${at}`, { ttl: 20_000 });
      let acknowledged = 0;
      const call = async (): Promise<void> => {
        for (; !isRotated; await pause(5)) await db.increment(keys[acknowledged++ % keys.length] as string);
      };
      const counts = new Map<string, number>();
      let events = 0;
      const follow = async (): Promise<void> => {
        for await (const change of watch) {
          counts.set(change.key, (counts.get(change.key) ?? 0) + 1);
          expect(change.type === 'put' && change.json()).toBe(counts.get(change.key));
          if (++events === acknowledged && isFinished) return;
        }
      };
      let isFinished = false;
      const finish = async (): Promise<void> => {
        await Promise.all(Array.from({ length: CALLERS }, call));
        [isFinished, acknowledged] = [true, acknowledged + 1];
        await db.atomic({ checks: [lock.check], writes: [{ type: 'increment', key: `${at}/last` }] });
      };
      await Promise.all([follow(), finish()]);
      expect(lock.signal.aborted).toBe(false);
    });
    const rotate = async (): Promise<void> => {
      await Promise.all(
        cluster.ids.map(async (id) =>
          cluster.install(id, await nextIssuer.issue([`flotilla://c1/store/${id}`])),
        ),
      );
      [token, issued, ca] = [nextToken, await nextIssuer.issue(['flotilla://c1/client/web']), next.ca];
      // The stores reload at different times.
      await cluster.install('s1', { ca, tokens: nextToken });
      await Promise.all(['s2', 's3'].map((id) => cluster.install(id, { ca, tokens: nextToken })));
    };
    await Promise.all([
      ...applications,
      rotate().finally(() => {
        isRotated = true;
      }),
    ]);
    const ended = cluster.logged('access-ended').map(({ fields }) => fields.identity);
    expect(ended).toEqual(
      expect.arrayContaining([
        'unassigned token',
        ...(isDirect ? ['store s2', 'store s3', 'certificate web'] : []),
      ]),
    );
  },
  90_000,
);
