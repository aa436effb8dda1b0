import { Writer } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { DIGEST_SAMPLES_MAX, type DigestSample, writeConfig } from '@flotilla/wire';
import type { IntegrityContext } from './context.ts';

/** All replicas sample at multiples of this index, so that busy ones have samples in common. */
const SAMPLE_STRIDE = 16;
/** Sampling continues for this long after the last request. */
const SAMPLING_MS = 1_000;

interface Sampling {
  untilMs: number;
  readonly samples: DigestSample[];
}

/**
 * Computes replica digests from the summaries that the state machines maintain, without reading their data. Stores of
 * different versions compare these digests: a different computation needs a different peer request.
 */
export class DigestSampler {
  readonly #context: IntegrityContext;
  readonly #sampling = new WeakMap<Replica, Sampling>();

  constructor(context: IntegrityContext) {
    this.#context = context;
  }

  /** Returns the recent samples, the last of them at the applied index, and keeps sampling for a while. */
  request(replica: Replica): readonly DigestSample[] {
    const sampling = this.#active(replica) ?? { untilMs: 0, samples: [] };
    sampling.untilMs = this.#context.ports.clock.monoMs() + SAMPLING_MS;
    this.#sampling.set(replica, sampling);
    this.#context.host.attempt(replica, () => this.#sample(replica, sampling));
    return sampling.samples;
  }

  /** Called after each applied entry. */
  applied(replica: Replica): void {
    if (replica.applied.index % SAMPLE_STRIDE !== 0) return;
    const sampling = this.#active(replica);
    if (sampling !== undefined) this.#sample(replica, sampling);
  }

  #active(replica: Replica): Sampling | undefined {
    const sampling = this.#sampling.get(replica);
    if (sampling === undefined || this.#context.ports.clock.monoMs() <= sampling.untilMs) return sampling;
    this.#sampling.delete(replica);
    return undefined;
  }

  #sample({ machine, applied }: Replica, { samples }: Sampling): void {
    const out = new Writer(4_096);
    if (machine instanceof DataGroup) machine.writeSummary(out);
    // The wording of the cause may differ between versions.
    else writeConfig(out, { ...(machine as ControllerGroup).config, cause: '' });
    const { hasher } = this.#context.ports;
    hasher.hash(out.take());
    const digest = [hasher.high, hasher.low].map((half) => half.toString(16).padStart(8, '0')).join('');
    if (samples.at(-1)?.index === applied.index) samples.pop();
    if (samples.length === DIGEST_SAMPLES_MAX) samples.shift();
    samples.push({ index: applied.index, digest });
  }
}
