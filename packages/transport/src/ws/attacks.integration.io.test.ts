import { readFileSync } from 'node:fs';
import { connect, type Socket as NetSocket } from 'node:net';
import type { Socket } from '@flotilla/ports';
import { FRAME_HEADER_BYTES, limits } from '@flotilla/wire';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ClientOptions, WebSocket } from 'ws';
import { TestNetwork, until } from '../../contract/real-lab.ts';
import { WsNetwork } from './network.ts';
import { defaultWsTuning, type WsTuning } from './tuning.ts';

/** A raw TCP connection that records what it receives. */
class Raw {
  readonly socket: NetSocket;
  text = '';
  ended = false;

  constructor(port: number, opening = '') {
    this.socket = connect(port, '127.0.0.1');
    this.socket.on('data', (bytes) => {
      this.text += bytes.toString('latin1');
    });
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.ended = true;
    });
    this.socket.write(opening);
  }

  get status(): string {
    return this.text.split(' ')[1] ?? '';
  }
}

const KEY = 'c2l4dGVlbiBieXRlcyEhIQ==';

function upgrade(headers: readonly string[], path = '/peer'): string {
  const lines = [`GET ${path} HTTP/1.1`, 'Host: x', 'Connection: Upgrade', 'Upgrade: websocket'];
  lines.push('Sec-WebSocket-Version: 13', `Sec-WebSocket-Key: ${KEY}`, ...headers);
  return `${lines.join('\r\n')}\r\n\r\n`;
}

const PROTOCOL = 'Sec-WebSocket-Protocol: flotilla.v1';

/** A client frame, masked with zeros. */
function wsFrame(opcode: number, payload: Uint8Array, fin = true): Buffer {
  const head = Buffer.alloc(14);
  head[0] = (fin ? 0x80 : 0) | opcode;
  head[1] = 0x80 | 127;
  head.writeBigUInt64BE(BigInt(payload.length), 2);
  return Buffer.concat([head, payload]);
}

describe('WebSocket limits and invalid input', () => {
  let network: TestNetwork;
  let port: number;
  let accepted: { readonly socket: Socket; readonly events: (Uint8Array | string)[] }[];

  async function listen(tuning: Partial<WsTuning> = {}): Promise<void> {
    accepted = [];
    network = new TestNetwork({
      origins: ['https://listed.example'],
      onHttpRequest: (request, response) => response.end(`you asked for ${request.url}`),
      tuning: { closeTimeoutMs: 100, strangersMax: 20, connectionsMax: 30, ...tuning },
    });
    port = 0;
    network.listen(
      '127.0.0.1:0',
      (socket) => {
        const events: (Uint8Array | string)[] = [];
        accepted.push({ socket, events });
        return {
          onOpen: () => {},
          onMessage: (bytes) => events.push(bytes),
          onClose: (reason) => events.push(reason),
        };
      },
      (result) => {
        if ('failure' in result) throw result.failure;
        port = Number(result.listener.address.split(':')[1]);
      },
    );
    await until(() => port !== 0);
  }

  /** Only for tests of these timeouts, because a valid request can exceed them on a busy machine. */
  async function shortenTimeouts(): Promise<void> {
    await network.closeAll();
    await listen({ headersTimeoutMs: 1_000, requestTimeoutMs: 1_200, checkIntervalMs: 50 });
  }

  beforeEach(() => listen());
  afterEach(() => network.closeAll());

  /** Opens a ws client and records its close code. */
  async function client(path = '/peer', options: ClientOptions = {}, protocol = 'flotilla.v1') {
    const ws = new WebSocket(`ws://127.0.0.1:${port}${path}`, protocol, {
      perMessageDeflate: false,
      ...options,
    });
    const state = { ws, open: false, code: 0, error: '' };
    ws.on('open', () => {
      state.open = true;
    });
    ws.on('error', (error) => {
      state.error = error.message;
    });
    ws.on('close', (code) => {
      state.code = code;
    });
    await until(() => state.open || state.code !== 0);
    return state;
  }

  test('limits the bytes read from one client per turn', async () => {
    const eager = await client('/client');
    accepted[0]?.socket.vouch('customer');
    const events = accepted[0]?.events ?? [];
    const message = new Uint8Array(1024);
    const count = 8192;
    for (let at = 0; at < count; at++) eager.ws.send(message);
    let most = 0;
    let before = 0;
    await new Promise<void>((resolve) => {
      const turn = (): void => {
        most = Math.max(most, events.length - before);
        before = events.length;
        if (before < count) setImmediate(turn);
        else resolve();
      };
      turn();
    });
    // Allow for data read before the pause takes effect.
    expect(most * message.length).toBeLessThanOrEqual(3 * defaultWsTuning.turnBytesMax);
    expect(most).toBeGreaterThan(0);
  });

  test('responds to a request with a body and closes its connection', async () => {
    const raw = new Raw(port, 'GET /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello');
    await until(() => raw.ended);
    expect(raw.status).toBe('200');
    expect(raw.text).toContain('connection: close');
    expect(raw.text).toContain('you asked for /livez');
  });

  for (const expectation of ['x', '100-continue']) {
    test(`responds to "Expect: ${expectation}" and closes without reading the body`, async () => {
      const head = `POST /livez HTTP/1.1\r\nHost: x\r\nExpect: ${expectation}\r\nTransfer-Encoding: chunked`;
      const raw = new Raw(port, `${head}\r\n\r\n`);
      await until(() => raw.ended);
      expect(raw.status).toBe('200');
      expect(raw.text).toContain('connection: close');
    });
  }

  test('serves HTTP on the same port, and 426 on WebSocket paths', async () => {
    const page = await fetch(`http://127.0.0.1:${port}/livez`);
    expect(await page.text()).toBe('you asked for /livez');
    expect((await fetch(`http://127.0.0.1:${port}/peer`)).status).toBe(426);
    const bare = new TestNetwork();
    let address = '';
    bare.listen(
      '127.0.0.1:0',
      () => undefined,
      (result) => {
        if ('listener' in result) address = result.listener.address;
      },
    );
    await until(() => address !== '');
    expect((await fetch(`http://${address}/`)).status).toBe(404);
    await bare.closeAll();
  });

  const refusals: readonly (readonly [string, string, string])[] = [
    ['without the subprotocol', upgrade([]), '400'],
    ['with another subprotocol', upgrade(['Sec-WebSocket-Protocol: chat, flotilla.v2']), '400'],
    ['with an Origin header, as browsers send it', upgrade([PROTOCOL, 'Origin: http://evil.example']), '403'],
    ['with the old Origin header', upgrade([PROTOCOL, 'Sec-WebSocket-Origin: http://evil.example']), '403'],
    ['with a body', upgrade([PROTOCOL, 'Content-Length: 1']), '426'],
    ['with a chunked body', upgrade([PROTOCOL, 'Transfer-Encoding: chunked']), '426'],
    ['on another path', upgrade([PROTOCOL], '/elsewhere'), '404'],
    ['on a subpath of /peer', upgrade([PROTOCOL], '/peer/x'), '404'],
    ['that is not HTTP', 'hello there\r\n\r\n', '400'],
  ];
  for (const [what, opening, status] of refusals) {
    test(`an upgrade ${what} is refused with ${status}`, async () => {
      const raw = new Raw(port, opening);
      await until(() => raw.ended);
      expect(raw.status).toBe(status);
      expect(accepted).toHaveLength(0);
    });
  }

  test('a listed origin may open /client but not /peer', async () => {
    const origin = 'https://listed.example';
    expect((await client('/client', { origin })).open).toBe(true);
    expect((await client('/peer', { origin })).error).toMatch(/403/);
    expect((await client('/client', { origin: 'https://evil.example' })).error).toMatch(/403/);
  });

  test('only a same-origin page may open /console/live', async () => {
    const own = `http://127.0.0.1:${port}`;
    expect((await client('/console/live', { origin: own })).open).toBe(true);
    expect((await client('/client', { origin: own })).error).toMatch(/403/);
    for (const origin of ['https://listed.example', 'null', `http://127.0.0.1:${port + 1}`]) {
      expect((await client('/console/live', { origin })).error).toMatch(/403/);
    }
  });

  test('selects the subprotocol from a list', async () => {
    const raw = new Raw(port, upgrade(['Sec-WebSocket-Protocol: chat, flotilla.v1']));
    await until(() => raw.text.includes('\r\n\r\n'));
    expect(raw.text).toContain('Sec-WebSocket-Protocol: flotilla.v1');
    raw.socket.destroy();
  });

  test('never negotiates compression, which prevents decompression bombs', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL, 'Sec-WebSocket-Extensions: permessage-deflate']));
    await until(() => raw.text.includes('\r\n\r\n'));
    expect(raw.text).not.toContain('Extensions');
    raw.socket.destroy();
  });

  test('times out slow upgrades and idle connections', async () => {
    await shortenTimeouts();
    const dribbling = new Raw(port, 'GET /peer HTTP/1.1\r\nHost: x\r\n');
    const dribble = setInterval(() => dribbling.socket.write('X: y\r\n'), 20);
    const mute = new Raw(port);
    await until(() => dribbling.ended && mute.ended);
    clearInterval(dribble);
    expect(dribbling.status).toBe('408');
    expect(accepted).toHaveLength(0);
  });

  test('limits idle connections and frees their slots', async () => {
    await shortenTimeouts();
    const many = Array.from({ length: 40 }, () => new Raw(port));
    await until(() => many.filter((raw) => raw.ended).length >= 20);
    expect(many.filter((raw) => raw.ended).length).toBeLessThan(40);
    await until(() => many.every((raw) => raw.ended));
    const good = await client();
    expect(good.open).toBe(true);
    good.ws.terminate();
  });

  test('limits the total number of concurrent connections', async () => {
    const clients = [];
    for (let number = 0; number < 31; number++) clients.push(await client());
    expect(clients.filter((state) => state.open)).toHaveLength(30);
    for (const state of clients) state.ws.terminate();
    await until(() => accepted.every(({ events }) => events.length > 0));
    const late = await client();
    expect(late.open).toBe(true);
    late.ws.terminate();
  });

  test.runIf(process.platform === 'linux')('enables TCP keepalive with a 30-second delay', async () => {
    const { ws } = await client('/client');
    // `02:` is the keepalive timer, followed by its remaining time in hundredths of a second.
    const local = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
    const timers = readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter(([, from, , state]) => from === local && state === '01')
      .map(([, , , , , timer = '']) => timer.split(':'));
    expect(timers.map(([kind]) => kind)).toEqual(['02']);
    expect(Number.parseInt(timers[0]?.[1] ?? '', 16)).toBeGreaterThan(2_500);
    expect(Number.parseInt(timers[0]?.[1] ?? '', 16)).toBeLessThanOrEqual(3_000);
    ws.terminate();
  });

  test('allows sequential HTTP requests and disconnects on pipelining', async () => {
    let requests = 0;
    const slow = new TestNetwork({
      onHttpRequest: (_request, response) => {
        requests++;
        setImmediate(() => response.end('answer'));
      },
    });
    let at = 0;
    slow.listen(
      '127.0.0.1:0',
      () => undefined,
      (result) => {
        if ('listener' in result) at = Number(result.listener.address.split(':')[1]);
      },
    );
    await until(() => at !== 0);
    const request = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
    const raw = new Raw(at, request);
    await until(() => raw.text.split('answer').length === 2);
    raw.socket.write(request);
    await until(() => raw.text.split('answer').length === 3);
    raw.socket.write(request.repeat(1000));
    await until(() => raw.ended);
    expect(requests).toBe(3);
    await slow.closeAll();
  });

  test('closes with 1003 on a text message and does not deliver it', async () => {
    const state = await client();
    state.ws.send('text');
    state.ws.send(Uint8Array.of(1));
    await until(() => state.code !== 0);
    expect(state.code).toBe(1003);
    await until(() => accepted[0]?.events.length === 1);
    expect(accepted[0]?.events).toEqual(['only binary messages are supported']);
  });

  test('limits the size of the first message', async () => {
    const { greetingBytesMax } = defaultWsTuning;
    const valid = await client();
    // The header of the message counts, too.
    valid.ws.send(new Uint8Array(greetingBytesMax - 14));
    await until(() => accepted[0]?.events.length === 1);
    valid.ws.send(new Uint8Array(2 * greetingBytesMax));
    await until(() => accepted[0]?.events.length === 2);
    const oversized = await client();
    oversized.ws.send(new Uint8Array(limits.peerFrameBytes));
    await until(() => oversized.code !== 0);
    await until(() => accepted[1]?.events.length === 1);
    expect(accepted[1]?.events).toEqual([`its first message has more than ${greetingBytesMax} bytes`]);
  });

  test("accepts a message at the path's size limit and closes with 1009 above it", async () => {
    for (const [path, bytes] of [
      ['/peer', limits.peerFrameBytes],
      ['/client', limits.clientFrameBytes],
    ] as const) {
      const state = await client(path);
      const at = accepted.length - 1;
      accepted[at]?.socket.vouch('customer');
      state.ws.send(Uint8Array.of(1));
      state.ws.send(new Uint8Array(bytes + FRAME_HEADER_BYTES));
      await until(() => accepted[at]?.events.length === 2);
      state.ws.send(new Uint8Array(bytes + FRAME_HEADER_BYTES + 1));
      await until(() => state.code !== 0);
      expect(state.code).toBe(1009);
    }
  });

  test('a declared length beyond the limit is refused before its bytes arrive', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL]));
    await until(() => accepted.length === 1);
    raw.socket.write(wsFrame(2, new Uint8Array(0)).fill(0xff, 3, 9));
    await until(() => raw.ended && accepted[0]?.events.length === 1);
    expect(typeof accepted[0]?.events[0]).toBe('string');
  });

  test('accepts 32 fragments per message and closes on the 33rd', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL]));
    await until(() => accepted.length === 1);
    const events = accepted[0]?.events as (Uint8Array | string)[];
    const sendFragment = (fragment: number, isLast: boolean) =>
      raw.socket.write(wsFrame(fragment === 1 ? 2 : 0, Uint8Array.of(fragment), isLast));
    for (let fragment = 1; fragment <= 32; fragment++) sendFragment(fragment, fragment === 32);
    await until(() => events.length === 1);
    expect(events[0]).toHaveLength(32);
    for (let fragment = 1; fragment <= 33; fragment++) sendFragment(fragment, false);
    await until(() => raw.ended && events.length === 2);
    expect(events[1]).toMatch(/fragments/);
  });

  test('limits headers to 8 KiB', async () => {
    const withinLimit = new Raw(port, upgrade([PROTOCOL, `X: ${'y'.repeat(7900)}`]));
    await until(() => withinLimit.text.includes('\r\n\r\n'));
    expect(withinLimit.status).toBe('101');
    withinLimit.socket.destroy();
    const tooMuch = new Raw(port, upgrade([PROTOCOL, `X: ${'y'.repeat(8193)}`]));
    await until(() => tooMuch.ended);
    expect(tooMuch.status).toBe('431');
  });

  test('garbage after the upgrade closes only that socket', async () => {
    const good = await client();
    for (let byte = 0; byte < 256; byte += 5) {
      const raw = new Raw(port, upgrade([PROTOCOL]));
      await until(() => raw.text.includes('\r\n\r\n'));
      raw.socket.write(new Uint8Array(64).fill(byte));
      raw.socket.end();
      await until(() => raw.ended);
    }
    good.ws.send(Uint8Array.of(42));
    await until(() => (accepted[0]?.events.length ?? 0) > 0);
    expect(accepted[0]?.events).toEqual([Uint8Array.of(42)]);
    good.ws.terminate();
  });

  test('does not deliver a partial message after a reset', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL]));
    await until(() => accepted.length === 1);
    raw.socket.write(wsFrame(2, new Uint8Array(5000)).subarray(0, 1000));
    raw.socket.resetAndDestroy();
    await until(() => accepted[0]?.events.length === 1);
    expect(typeof accepted[0]?.events[0]).toBe('string');
  });

  test('disconnects a stalled reader when 16 MiB are buffered', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL]));
    await until(() => accepted.length === 1);
    raw.socket.pause();
    const { socket, events } = accepted[0] as (typeof accepted)[number];
    let sent = 0;
    // The kernel buffers several megabytes first.
    while (events.length === 0 && sent < 200) {
      socket.send(new Uint8Array(1024 * 1024));
      sent++;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(events[0]).toMatch(/reads too slowly/);
    expect(sent).toBeGreaterThan(15);
    raw.socket.destroy();
  });

  test('a dial times out if the server never completes the upgrade', async () => {
    const { createServer } = await import('node:net');
    const streams: NetSocket[] = [];
    const server = createServer((stream) => {
      streams.push(stream);
      // A byte now and then must not keep the dial alive.
      const dribble = setInterval(() => stream.write('H'), 20);
      stream.on('close', () => clearInterval(dribble));
      stream.on('error', () => {});
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port: mute } = server.address() as { port: number };
    const events: string[] = [];
    new WsNetwork({ tuning: { handshakeTimeoutMs: 200 } }).dial(`127.0.0.1:${mute}`, '/peer', {
      onOpen: () => events.push('open'),
      onMessage: () => events.push('message'),
      onClose: () => events.push('close'),
    });
    await until(() => events.length > 0);
    expect(events).toEqual(['close']);
    for (const stream of streams) stream.destroy();
    await new Promise((resolve) => server.close(resolve));
  });

  test('a port in use fails with an error code and advice', async () => {
    const failures: (Error & { readonly code?: string })[] = [];
    network.listen(
      `127.0.0.1:${port}`,
      () => undefined,
      (result) => {
        if ('failure' in result) failures.push(result.failure);
      },
    );
    await until(() => failures.length === 1);
    expect(failures[0]?.code).toBe('FLOTILLA_LISTEN');
    expect(failures[0]?.message).toBe(
      `cannot listen on 127.0.0.1:${port}: another process uses the port: stop it, or choose another port with --listen`,
    );
    network.listen(
      'no port here',
      () => undefined,
      (result) => {
        if ('failure' in result) failures.push(result.failure);
      },
    );
    await until(() => failures.length === 2);
    expect(failures[1]?.message).toMatch(/write host:port/);
  });

  test('coalesces the messages sent in one turn', async () => {
    const raw = new Raw(port, upgrade([PROTOCOL]));
    await until(() => accepted.length === 1 && raw.text.includes('\r\n\r\n'));
    raw.text = '';
    let chunks = 0;
    raw.socket.on('data', () => chunks++);
    for (let count = 0; count < 200; count++) accepted[0]?.socket.send(Uint8Array.of(count));
    await until(() => raw.text.length === 200 * 3);
    expect(chunks).toBeLessThan(5);
    raw.socket.destroy();
  });
});
