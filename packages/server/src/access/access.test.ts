import type { IncomingMessage } from 'node:http';
import { VirtualTime } from '@flotilla/base';
import { openAccess } from '@flotilla/store/testing';
import { describe, expect, test } from 'vitest';
import { parseTokens } from '../config/texts.ts';
import { Authenticator } from './authenticator.ts';
import { FailedAttempts } from './failed-attempts.ts';
import { TokenList } from './tokens.ts';

const good = 'a-token-of-a-good-length';
const next = 'the-one-that-comes-after';

describe('the token file', () => {
  test('has one token per line and allows comments and empty lines', () => {
    expect(parseTokens(`# clients\n${good}\r\n\n  ${next}  \n`)).toEqual([good, next]);
  });

  test('accepts tokens of 16 to 1,024 characters, and never quotes an invalid one', () => {
    const lengths = [16, 1024].map((length) => 'x'.repeat(length));
    expect(parseTokens(lengths.join('\n'))).toEqual(lengths);
    for (const wrong of ['secret'.padEnd(15, 'x'), 'secret'.padEnd(1025, 'x'), 'secret secret secret']) {
      expect(() => parseTokens(`${good}\n${wrong}`)).toThrow(/^line 2 is not a valid token: use 16 to 1024 /);
      expect(() => parseTokens(wrong)).not.toThrow(/secret/);
    }
  });

  test('holds 1 to 64 tokens', () => {
    const many = Array.from({ length: 65 }, (_, at) => `${good}-${at}`);
    expect(parseTokens(many.slice(1).join('\n'))).toHaveLength(64);
    expect(() => parseTokens(many.join('\n'))).toThrow('the file holds 65 tokens');
    expect(() => parseTokens('# nothing yet\n')).toThrow('the file holds 0 tokens');
  });

  test('accepts only exact matches', () => {
    const list = new TokenList(`${good}\n${next}`);
    const tried = [good, next, good.slice(1), `${good}x`, good.toUpperCase(), ''];
    expect(tried.map((token) => list.has(token))).toEqual([true, true, false, false, false, false]);
  });
});

describe('failed attempts', () => {
  test('block only their sender, for a minute, after five within a minute', () => {
    const attempts = new FailedAttempts();
    for (let ms = 0; ms < 4; ms++) attempts.failed('a', ms);
    expect(attempts.waitMs('a', 4)).toBe(0);
    attempts.failed('a', 59_999);
    expect(attempts.waitMs('a', 60_000)).toBe(59_999);
    expect(attempts.waitMs('b', 60_000)).toBe(0);
    expect(attempts.waitMs('a', 119_999)).toBe(0);
  });

  test('do not block when spread over more than a minute', () => {
    const attempts = new FailedAttempts();
    for (let ms = 0; ms < 4; ms++) attempts.failed('a', ms);
    attempts.failed('a', 60_000);
    expect(attempts.waitMs('a', 60_000)).toBe(0);
  });

  test('are tracked for the 4,096 most recent senders', () => {
    const attempts = new FailedAttempts();
    const failed = (sender: string) => {
      for (let count = 0; count < 5; count++) attempts.failed(sender, 0);
    };
    for (let number = 0; number < 4096; number++) failed(`sender ${number}`);
    expect(attempts.waitMs('sender 0', 0)).toBe(60_000);
    failed('one more');
    expect(attempts.waitMs('sender 0', 0)).toBe(0);
    expect(attempts.waitMs('sender 1', 0)).toBe(60_000);
  });
});

describe('authentication', () => {
  const time = new VirtualTime();
  const lines: string[] = [];
  const makeAuthenticator = (tokens?: string) => {
    const list = tokens === undefined ? undefined : new TokenList(tokens);
    return new Authenticator({
      identity: undefined,
      tokens: list && (() => list),
      accessOf: openAccess,
      clock: time,
      log: { log: (_level, event) => lines.push(event) },
    });
  };
  const request = (authorization?: string, remoteAddress = '10.0.0.1') =>
    ({ headers: { authorization }, socket: { remoteAddress } }) as unknown as IncomingMessage;
  const basic = (pair: string) => `Basic ${Buffer.from(pair).toString('base64')}`;

  test('is disabled without TLS or tokens', () => {
    expect(makeAuthenticator().refusal(request())).toBeUndefined();
  });

  test('accepts a bearer token or a Basic auth password', () => {
    const authenticator = makeAuthenticator(good);
    expect(authenticator.refusal(request(`Bearer ${good}`))).toBeUndefined();
    expect(authenticator.refusal(request(`bearer ${good}`))).toBeUndefined();
    expect(authenticator.refusal(request(basic(`anybody:${good}`)))).toBeUndefined();
    for (const none of [undefined, '', 'Bearer', 'Digest x', good]) {
      expect(authenticator.refusal(request(none))).toEqual({
        status: 401,
        text: 'authentication requires a token, or a certificate of this cluster',
      });
    }
  });

  test("serves the console's files to anyone, and takes a token from a subprotocol only for its socket", () => {
    const statusOf = (url: string, token?: string) => {
      const offer = token && `flotilla.v1, flotilla.token.${Buffer.from(token).toString('hex')}`;
      const incoming = { ...request(), url, headers: { 'sec-websocket-protocol': offer } };
      return makeAuthenticator(good).refusal(incoming as IncomingMessage)?.status ?? 200;
    };
    expect(['/console', '/console/main.js'].map((url) => statusOf(url))).toEqual([200, 200]);
    for (const url of ['/console/user', '/console/live', '/console/other', '/console/../a.js', '/a.js'])
      expect(statusOf(url), url).toBe(401);
    expect([statusOf('/console/live', good), statusOf('/client', good)]).toEqual([200, 401]);
  });

  test('blocks a sender after five invalid tokens, but always accepts a valid one', () => {
    const authenticator = makeAuthenticator(good);
    const statuses = Array.from(
      { length: 6 },
      () => authenticator.refusal(request(`Bearer ${next}`))?.status,
    );
    expect(statuses).toEqual([401, 401, 401, 401, 401, 429]);
    expect(authenticator.refusal(request(`Bearer ${next}`))?.text).toMatch(/try again in 60 s$/);
    expect(authenticator.refusal(request(`Bearer ${next}`, '10.0.0.2'))?.status).toBe(401);
    expect(authenticator.refusal(request(`Bearer ${good}`))).toBeUndefined();
    expect(lines.filter((event) => event === 'token-wrong')).toHaveLength(6);
    time.advance(60_000);
    expect(authenticator.refusal(request(`Bearer ${next}`))?.status).toBe(401);
  });

  test('does not count a missing token as a failed attempt', () => {
    const authenticator = makeAuthenticator(good);
    for (let count = 0; count < 10; count++) authenticator.refusal(request());
    expect(authenticator.refusal(request(`Bearer ${good}`))).toBeUndefined();
  });
});
