import { Prng, VirtualTime } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { PeerCall, type PeerMethod } from './peer-call.ts';

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
const decode = (body: Uint8Array) => JSON.parse(new TextDecoder().decode(body));

const plain: PeerMethod<{ readonly text: string }, string> = {
  lane: Lane.consensus,
  requestKind: 1,
  replyKind: 2,
  encodeRequest: encode,
  decodeRequest: decode,
  encodeReply: (id, reply) => encode({ id, reply }),
  decodeReply: decode,
};

/** Store `s1` calls `s2`, whose first reply is lost. */
function callWithLostReply(method: typeof plain) {
  const timers = new VirtualTime();
  const executed: string[] = [];
  const replies: (string | undefined)[] = [];
  let repliesSent = 0;
  const send: PeerLinks['send'] = (to, _lane, kind, body) => {
    if (to === 's2') timers.soon(() => s2.onFrame('s1', kind, body));
    else if (repliesSent++ > 0) timers.soon(() => s1.onFrame('s2', kind, body));
    return true;
  };
  const make = (storeId: string): PeerCall<{ readonly text: string }, string> =>
    new PeerCall(
      { storeId, links: { send } as PeerLinks, timers },
      new Prng(1),
      method,
      ({ text }, respond) => {
        executed.push(text);
        respond(text.toUpperCase());
      },
    );
  const [s1, s2] = [make('s1'), make('s2')];
  s1.call('s2', { text: 'abc' }, 2_500, (reply) => replies.push(reply));
  const retainedBytes = [s1.retainedBytes];
  timers.advance(5_000);
  return { executed, replies, retainedBytes: [...retainedBytes, s1.retainedBytes] };
}

test('by default a request is sent once, and times out if its reply is lost', () => {
  expect(callWithLostReply(plain)).toEqual({
    executed: ['abc'],
    replies: [undefined],
    retainedBytes: [0, 0],
  });
});

test('with deduplication a request is retransmitted, and gets the reply of its only execution', () => {
  const outcome = callWithLostReply({ ...plain, deduplication: { bytesOf: ({ text }) => text.length } });
  expect(outcome).toEqual({ executed: ['abc'], replies: ['ABC'], retainedBytes: [3, 0] });
});
