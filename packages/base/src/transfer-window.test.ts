import { expect, test } from 'vitest';
import { TransferWindow } from './transfer-window.ts';
import { VirtualTime } from './virtual-time.ts';

const PART = 65_536;
const MAX = 8_388_608;

/** A sender that always has data, on a path with one bottleneck. */
class Transfer {
  readonly time = new VirtualTime();
  readonly window = new TransferWindow(MAX);
  roundTripMs: number;
  readonly #bytesPerMs: number;
  #busyUntilMs = 0;
  #bytes = 0;

  constructor(bytesPerMs: number, roundTripMs: number) {
    this.#bytesPerMs = bytesPerMs;
    this.roundTripMs = roundTripMs;
    this.#fill();
  }

  /** Returns the bytes per ms of the next five seconds. */
  rate(): number {
    this.#bytes = 0;
    this.time.advance(5_000);
    return this.#bytes / 5_000;
  }

  #fill(): void {
    const { time, window } = this;
    while (window.fits(PART)) {
      const part = window.send(PART, time.monoMs());
      this.#busyUntilMs = Math.max(this.#busyUntilMs, time.monoMs()) + PART / this.#bytesPerMs;
      time.set(this.#busyUntilMs - time.monoMs() + this.roundTripMs, () => {
        window.acknowledge(part, time.monoMs(), 10);
        this.#bytes += PART;
        this.#fill();
      });
    }
  }
}

test.each([
  [100_000, 1],
  [30_000, 150],
  [500, 20],
])('fills a path of %d bytes per ms and %d ms without a long queue', (bytesPerMs, roundTripMs) => {
  const transfer = new Transfer(bytesPerMs, roundTripMs);
  transfer.rate();
  expect(transfer.rate()).toBeGreaterThan(0.9 * bytesPerMs);
  expect(transfer.window.latestMs).toBeLessThan(2 * (roundTripMs + PART / bytesPerMs + 10));
});

test('never exceeds its maximum', () => {
  const transfer = new Transfer(1e6, 200);
  transfer.rate();
  expect(transfer.window).toMatchObject({ isAtMax: true, inFlightBytes: MAX });
});

test('recovers after the round trip has become longer', () => {
  const transfer = new Transfer(20_000, 2);
  transfer.rate();
  transfer.roundTripMs = 100;
  transfer.rate();
  expect(transfer.rate()).toBeGreaterThan(18_000);
});

test('does not grow while it is not used', () => {
  const window = new TransferWindow(MAX);
  for (let at = 0; at < 100; at++) window.acknowledge(window.send(PART, at), at + 1, 10);
  expect(window.bytes).toBeLessThanOrEqual(3 * PART);
});
