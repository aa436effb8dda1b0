import { UsageError, utf8Encode } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { encodeReply, success } from './replies.ts';

test('an oversized response becomes a failure', () => {
  const sent: ControlValue[] = [];
  const codec: ControlCodec = {
    encode: (value) => {
      if (JSON.stringify(value).length > 200) throw new UsageError('too many elements');
      sent.push(value);
      return utf8Encode('payload');
    },
    decode: () => undefined,
  };
  encodeReply(codec, success({ list: [1, 2] }));
  encodeReply(codec, success({ list: new Array(200).fill(0) }));
  expect(sent).toEqual([
    { ok: true, result: { list: [1, 2] } },
    {
      ok: false,
      code: 'too-large',
      message: 'the response cannot be sent: too many elements',
      retry: 'never',
    },
  ]);
});
