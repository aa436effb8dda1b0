import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { runInProcess } from '../testing/run-in-process.ts';

test.each([
  ['put k v --read stale', '--read does not apply to put'],
  ['--read stale watch k', '--read does not apply to watch'],
  ['del k --yes', '--yes does not apply without --prefix'],
  ['elect e --ttl 10s', '--ttl does not apply without a value'],
  ['lock l --try --wait 1s -- true', '--wait does not apply with --try'],
  ['queue remove q id --yes', '--yes does not apply without --failed'],
  ['backup prune d --keep 1 --cluster-id a', '--cluster-id does not apply to backup prune'],
  ['backup unfollow --encryption-key k', '--encryption-key does not apply to backup unfollow'],
  ['dump --from-disk d --timeout 1s', '--timeout does not apply to dump --from-disk'],
  ['inspect state d --limit 100', '--limit does not apply to inspect state'],
  ['inspect log d --from 5', '--from does not apply without a group ID'],
  ['bench --compare a,b --callers 1', '--callers does not apply with --compare'],
  ['scale --kubernetes-api https://a', '--kubernetes-api does not apply without --statefulset'],
  ['scale --statefulset a --groups=3', 'cannot be used with --groups'],
  ['scale --groups=few', 'use fewest, per-store or a number'],
  ['shards double --plan --no-wait', '--no-wait does not apply with --plan'],
  ['role remove r --hex', '--hex does not apply to role remove'],
  ['cert ca --tls-ca a', '--tls-ca does not apply to cert'],
  ['store --endpoints a:1', '--endpoints does not apply to store'],
  ['dev --token-file t', '--token-file does not apply to dev'],
  ['gateway --token-file t', '--token-file does not apply without --share-credentials'],
])('%s is refused', async (line, problem) => {
  expect(await runInProcess(line.split(' '))).toMatchObject({
    code: 1,
    err: expect.stringContaining(problem),
  });
});

test("a shell's flags are accepted by every command", async () => {
  const stdin = Readable.from([Buffer.from('completion bash\n')]) as NodeJS.ReadStream;
  expect(await runInProcess(['shell', '--read=stale', '--timeout=1s'], { stdin })).toMatchObject({
    code: 0,
    err: '',
  });
});
