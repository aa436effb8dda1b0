import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer, type TLSSocket, connect as tlsConnect } from 'node:tls';
import type { Socket, SocketPath } from '@flotilla/ports';
import { networkContract } from '@flotilla/ports/contract';
import { provenName, TlsIdentity, WsNetwork, type WsNetworkOptions } from '@flotilla/transport';
import { realLab, TestNetwork, until } from '@flotilla/transport/contract';
import { afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { metricsPage } from '../../../packages/cli/src/monitor/debug/metrics-page.ts';
import { Authority } from './certificates.ts';

type Identities = () => TlsIdentity;

let authority: Authority;
let s1: Identities;
let s2: Identities;
let client: Identities;
let anonymous: Identities;

async function identityOf(uri: string, from = authority, days?: number): Promise<Identities> {
  const made = await from.issue([uri], days === undefined ? {} : { days });
  const identity = new TlsIdentity({ ca: from.ca, ...made });
  return () => identity;
}

beforeAll(async () => {
  authority = await Authority.make();
  s1 = await identityOf('flotilla://c1/store/s1');
  s2 = await identityOf('flotilla://c1/store/s2');
  client = await identityOf('flotilla://c1/client/shop');
  const caOnly = new TlsIdentity({ ca: authority.ca });
  anonymous = () => caOnly;
});

networkContract('the WebSocket network over TLS', async () => realLab({ identity: s1 }));

networkContract('the WebSocket network over optional TLS', async () =>
  realLab({ identity: s1, allowsPlaintext: true }),
);

describe('TLS between stores and clients', () => {
  const networks: TestNetwork[] = [];
  afterEach(async () => {
    vi.unstubAllEnvs();
    await Promise.all(networks.splice(0).map((network) => network.closeAll()));
  });

  interface TestServer {
    readonly address: string;
    readonly accepted: Socket[];
    readonly rejections: string[];
  }

  async function listen(identity: Identities | undefined, more: WsNetworkOptions = {}): Promise<TestServer> {
    const accepted: Socket[] = [];
    const rejections: string[] = [];
    const network = new TestNetwork({
      identity,
      onTurnedAway: (_from, why) => rejections.push(why),
      tuning: { closeTimeoutMs: 100, headersTimeoutMs: 300, checkIntervalMs: 50 },
      ...more,
    });
    networks.push(network);
    let address = '';
    network.listen(
      '127.0.0.1:0',
      (socket) => {
        accepted.push(socket);
        return { onOpen: () => {}, onMessage: (bytes) => socket.send(bytes), onClose: () => {} };
      },
      (result) => {
        if ('failure' in result) throw result.failure;
        address = result.listener.address;
      },
    );
    await until(() => address !== '');
    return { address, accepted, rejections };
  }

  interface Dialled {
    readonly socket: Socket;
    /** `open` and the peer's verified store ID, or the reason for the failure. */
    readonly result: string;
    readonly refusal: string | undefined;
    readonly messages: readonly Uint8Array[];
  }

  async function dial(
    address: string,
    path: SocketPath,
    identity: Identities | undefined,
    token?: string,
    more: WsNetworkOptions = {},
  ): Promise<Dialled> {
    let result: string | undefined;
    let refusal: string | undefined;
    const messages: Uint8Array[] = [];
    const network = new WsNetwork({
      identity,
      token: token === undefined ? undefined : () => token,
      ...more,
    });
    const socket = network.dial(address, path, {
      onOpen: () => {
        result = `open ${socket.provenStoreId}`;
      },
      onMessage: (bytes) => messages.push(bytes),
      onClose: (reason, code) => {
        result ??= reason;
        refusal = code;
      },
    });
    await until(() => result !== undefined);
    return { socket, result: result as string, refusal, messages };
  }

  function connectAs(identity: Identities, address: string, session?: Buffer): TLSSocket {
    const stream = tlsConnect({
      host: '127.0.0.1',
      port: Number(address.split(':')[1]),
      secureContext: identity().context,
      checkServerIdentity: () => undefined,
      session,
    });
    return stream.on('error', () => {});
  }

  /** Writes `text` at once, and waits until the store has closed the connection. */
  async function sendRaw(address: string, identity: Identities, text: string): Promise<void> {
    const stream = connectAs(identity, address);
    stream.resume().write(text);
    await new Promise((resolve) => stream.on('close', resolve));
  }

  describe('while plaintext is allowed', () => {
    const allowed = { allowsPlaintext: true };
    const dialled = async ({ address }: TestServer, path: SocketPath, identity?: Identities) =>
      (await dial(address, path, identity, undefined, allowed)).result;

    test('stores use TLS if both have it, and plaintext otherwise', async () => {
      const server = await listen(s1, allowed);
      expect(await dialled(server, '/peer', s2)).toBe('open s1');
      expect(await dialled(server, '/peer')).toBe('open undefined');
      expect(server.accepted.map(({ provenStoreId }) => provenStoreId)).toEqual(['s2', undefined]);
      expect(await dialled(await listen(undefined), '/peer', s2)).toBe('open undefined');
    });

    test('a client never falls back', async () => {
      expect(await dialled(await listen(undefined), '/client', client)).toBe(
        'there is no TLS at the other end',
      );
    });

    test('a certificate that is refused causes no fallback', async () => {
      const server = await listen(s1, allowed);
      const foreign = await identityOf('flotilla://c1/store/s2', await Authority.make());
      expect(await dialled(server, '/peer', foreign)).toMatch(/not issued by a trusted CA, or its chain/);
      expect(await dialled(server, '/peer', client)).toMatch(/requires a store certificate/);
      expect(server.accepted).toEqual([]);
    });

    test.each(['', 'G', '\x16'])('a connection that is silent after %j is closed', async (sent) => {
      const { address } = await listen(s1, allowed);
      const stream = connect(Number(address.split(':')[1]), '127.0.0.1').resume();
      stream.write(sent);
      expect(await once(stream, 'close')).toEqual([false]);
    });
  });

  test('ignores an upgrade that follows pipelined requests', async () => {
    const server = await listen(s1);
    const get = 'GET /livez HTTP/1.1\r\nHost: x\r\n\r\n';
    const upgrade =
      'GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      'Sec-WebSocket-Protocol: flotilla.v1\r\n\r\n';
    await sendRaw(server.address, s2, get + get + upgrade);
    expect(server.rejections).toEqual([]);
    expect((await dial(server.address, '/peer', s2)).result).toBe('open s1');
  });

  test('a closed connection has no verified identity', async () => {
    const proven: (string | undefined)[] = [];
    const server = await listen(s1, {
      onHttpRequest: ({ socket }) => {
        proven.push(provenName(socket)?.id);
        proven.push(provenName(socket.destroy())?.id);
      },
    });
    await sendRaw(server.address, client, 'GET /api/status HTTP/1.1\r\nHost: x\r\n\r\n');
    expect(proven).toEqual(['shop', undefined]);
  });

  test('stores authenticate each other', async () => {
    const server = await listen(s1);
    const { result } = await dial(server.address, '/peer', s2);
    expect(result).toBe('open s1');
    expect(server.accepted[0]?.provenStoreId).toBe('s2');
  });

  test('only stores of the cluster may open /peer', async () => {
    const server = await listen(s1);
    const other = await Authority.make('another authority');
    const foreign = (await other.issue(['flotilla://c1/store/s2'])) as { cert: string; key: string };
    const unauthorized = {
      'a client': client,
      'a client without a certificate': anonymous,
      'a store with an expired certificate': await identityOf('flotilla://c1/store/s2', authority, -1),
      // It trusts the server's CA, so only the server rejects the connection.
      'a store of another authority': () =>
        new TlsIdentity({ ca: other.ca + authority.ca, cert: foreign.cert, key: foreign.key }),
    };
    for (const [who, identity] of Object.entries(unauthorized)) {
      const { result, refusal } = await dial(server.address, '/peer', identity);
      expect([who, result, refusal]).toEqual([
        who,
        'refused with 403: /peer requires a store certificate of this cluster',
        'forbidden',
      ]);
    }
    expect(server.accepted).toEqual([]);
    expect(server.rejections).toEqual([
      'its certificate identifies flotilla://c1/client/shop',
      expect.stringMatching(/^its certificate failed verification/),
      expect.stringMatching(/^its certificate failed verification .*EXPIRED/),
      expect.stringMatching(/^its certificate failed verification/),
    ]);
  });

  test('rejects a store of another cluster under the same CA', async () => {
    const far = await identityOf('flotilla://c2/store/s1');
    const server = await listen(s1);
    const { result } = await dial(server.address, '/peer', far);
    expect(result).toMatch(/identifies flotilla:\/\/c1\/store\/s1, but \/peer requires flotilla:\/\/c2\//);
    expect(server.accepted).toEqual([]);
  });

  test('a client sends nothing, including its token, to a server without a store certificate', async () => {
    const received: string[] = [];
    const { options } = client();
    const impostor = createTlsServer({ ...options }, (stream) => {
      stream.on('data', (bytes) => received.push(bytes.toString()));
      stream.on('error', () => {});
    });
    await new Promise<void>((resolve) => impostor.listen(0, '127.0.0.1', resolve));
    const { port } = impostor.address() as { port: number };
    const { result } = await dial(`127.0.0.1:${port}`, '/client', anonymous, 'the-secret-of-the-client');
    expect(result).toMatch(
      /^its certificate identifies flotilla:\/\/c1\/client\/shop, but \/client requires/,
    );
    await new Promise((resolve) => impostor.close(resolve));
    expect(received).toEqual([]);
  });

  describe('with NODE_TLS_REJECT_UNAUTHORIZED=0', () => {
    async function listenAsImpostor(): Promise<TestServer> {
      vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
      return listen(await identityOf('flotilla://c1/store/s1', await Authority.make('another authority')));
    }

    test('a client still trusts only its CA', async () => {
      const server = await listenAsImpostor();
      const { result } = await dial(server.address, '/client', anonymous, 'the-secret-of-the-client');
      expect(result).toMatch(/certificate/);
      expect(server.accepted).toEqual([]);
    });

    test('a debug bundle still rejects metrics from an untrusted server', async () => {
      const directory = mkdtempSync(join(tmpdir(), 'flotilla-security-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      const ca = join(directory, 'ca.pem');
      writeFileSync(ca, authority.ca);
      const { address } = await listenAsImpostor();
      await expect(metricsPage(address, ca, 5_000)).rejects.toThrow(/certificate/);
    });
  });

  test('the error explains a TLS mismatch between the two ends', async () => {
    const [secure, plain] = [await listen(s1), await listen(undefined)];
    expect((await dial(secure.address, '/client', undefined)).result).toMatch(/it may require TLS/);
    expect((await dial(plain.address, '/client', anonymous)).result).toBe('there is no TLS at the other end');
  });

  test('anything older than TLS 1.3 is refused', async () => {
    const { address } = await listen(s1);
    const outcome = await new Promise<string>((resolve) => {
      const [host, port] = address.split(':') as [string, string];
      const stream = tlsConnect({
        host,
        port: Number(port),
        maxVersion: 'TLSv1.2',
        rejectUnauthorized: false,
      });
      stream.on('secureConnect', () => resolve(`connected with ${stream.getProtocol()}`));
      stream.on('error', (error: Error & { code?: string }) => resolve(error.code ?? error.message));
    });
    expect(outcome).toMatch(/PROTOCOL_VERSION/);
  });

  test('a new certificate applies to new connections, and existing ones stay open', async () => {
    let current = s1();
    const server = await listen(() => current);
    const early = await dial(server.address, '/peer', s2);
    current = (await identityOf('flotilla://c1/store/s9'))();
    const late = await dial(server.address, '/peer', s2);
    expect([early.result, late.result]).toEqual(['open s1', 'open s9']);
    expect(server.accepted[0]?.provenStoreId).toBe('s2');
    early.socket.send(Uint8Array.of(1));
    await until(() => early.messages.length === 1);
  });

  test('no session is resumed, so that a certificate is checked for every connection', async () => {
    let current = s1();
    const { address } = await listen(() => current);
    const visit = async (earlier?: Buffer) => {
      const stream = connectAs(client, address, earlier);
      const sessions: Buffer[] = [];
      let isResumed: boolean | undefined;
      stream.on('session', (session) => sessions.push(session));
      stream.on('secureConnect', () => {
        isResumed = stream.isSessionReused();
      });
      stream.resume().write('GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
      await new Promise((resolve) => stream.on('close', resolve));
      return { session: sessions.at(-1), isResumed };
    };
    const isResumedOnReconnect = async () => (await visit((await visit()).session)).isResumed;
    expect(await isResumedOnReconnect()).toBe(false);
    current = (await identityOf('flotilla://c1/store/s1'))();
    expect(await isResumedOnReconnect()).toBe(false);
  });

  test('times out incomplete TLS handshakes and idle connections', async () => {
    const { address } = await listen(s1);
    const port = Number(address.split(':')[1]);
    // No data, and a truncated ClientHello.
    const openings = [new Uint8Array(0), Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3)];
    const closed = openings.map(
      (opening) =>
        new Promise<void>((resolve) => {
          const stream = connect(port, '127.0.0.1', () => stream.write(opening));
          stream.on('close', () => resolve());
          stream.on('error', () => {});
        }),
    );
    await Promise.all(closed);
    expect((await dial(address, '/peer', s2)).result).toBe('open s1');
  });
});
