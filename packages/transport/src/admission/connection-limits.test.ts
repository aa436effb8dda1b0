import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { limits } from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import { senderOf } from '../address.ts';
import { defaultWsTuning, wsTuning } from '../ws/tuning.ts';
import { ConnectionLimits } from './connection-limits.ts';

class FakeStream extends EventEmitter {
  static #port = 1;
  readonly remoteAddress: string;
  readonly remotePort = FakeStream.#port++;
  destroyed = false;
  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }
  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
}

describe('connection limits', () => {
  let connectionLimits: ConnectionLimits;
  let refused: string[];
  beforeEach(() => {
    refused = [];
    const tuning = wsTuning({ connectionsPerAddressMax: 64, strangersMax: 256 });
    connectionLimits = new ConnectionLimits(tuning, (remote, why) => refused.push(`${remote}: ${why}`));
  });

  function connect(remoteAddress: string, count: number, admit = false): FakeStream[] {
    return Array.from({ length: count }, () => {
      const stream = new FakeStream(remoteAddress);
      connectionLimits.accept(stream as unknown as Socket);
      if (admit) connectionLimits.admitted(stream as unknown as Socket);
      return stream;
    });
  }
  const open = (streams: readonly FakeStream[]) => streams.filter(({ destroyed }) => !destroyed).length;

  test('limits concurrent connections per address', () => {
    const streams = connect('10.0.0.1', 65, true);
    expect(streams.map(({ destroyed }) => destroyed).lastIndexOf(false)).toBe(63);
    expect(open(streams)).toBe(64);
    expect(refused).toEqual(['10.0.0.1: 64 connections from its address are open']);
    expect(open(connect('10.0.0.2', 1))).toBe(1);
    streams[0]?.destroy();
    expect(open(connect('10.0.0.1', 2))).toBe(1);
  });

  test('exempts loopback from the per-address limit', () => {
    expect(open(connect('127.0.0.1', 500, true))).toBe(500);
  });

  test('evicts the oldest of more than 256 pending connections', () => {
    const streams = connect('127.0.0.1', 256);
    expect(open(streams)).toBe(256);
    const [late] = connect('127.0.0.1', 1);
    expect([streams[0]?.destroyed, streams[1]?.destroyed, late?.destroyed]).toEqual([true, false, false]);
    expect(refused).toEqual(['127.0.0.1: evicted by 256 newer connections']);
  });

  test('4,096 clients leave capacity for two lanes to each of 1,024 stores, and for probes', () => {
    const { connectionsMax, strangersMax } = defaultWsTuning;
    expect(connectionsMax - limits.connections).toBeGreaterThanOrEqual(2 * 1024 + strangersMax);
  });

  test('never evicts upgraded connections', () => {
    const admitted = connect('127.0.0.1', 10, true);
    connect('127.0.0.1', 1000);
    expect(open(admitted)).toBe(10);
  });
});

test('groups senders by IPv4 address or IPv6 /64 prefix', () => {
  expect(senderOf('10.1.2.3')).toBe('10.1.2.3');
  expect(senderOf('::ffff:10.1.2.3')).toBe('10.1.2.3');
  expect(senderOf('2001:db8:1:2:3:4:5:6')).toBe('2001:db8:1:2');
  expect(senderOf('2001:db8:1:2::6')).toBe('2001:db8:1:2');
  expect(senderOf('2001:db8::6')).toBe('2001:db8:0:0');
  expect(senderOf('::5:6')).toBe('0:0:0:0');
  for (const own of ['127.0.0.1', '127.9.9.9', '::1', '::ffff:127.0.0.1'])
    expect(senderOf(own)).toBeUndefined();
});
