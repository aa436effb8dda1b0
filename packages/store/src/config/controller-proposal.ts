import { Writer } from '@flotilla/base';
import {
  type ControllerCommand,
  type ControllerResponse,
  decodeControllerResponse,
  encodeControllerEntry,
  stampControllerEntry,
} from '@flotilla/controller';
import type { Proposal, Refusal } from '@flotilla/host';
import type { ControlCodec } from '@flotilla/ports';

export interface ControllerProposalOptions {
  readonly codec: ControlCodec;
  readonly command: ControllerCommand;
  readonly requestId: string;
  readonly author: string;
  readonly stamp: () => number;
  readonly done: (answer: ControllerResponse | { readonly refused: Refusal | 'lost' }) => void;
}

/** A proposal of one controller command. */
export class ControllerProposal implements Proposal {
  readonly data: Uint8Array;
  readonly #options: ControllerProposalOptions;
  readonly #out = new Writer(512);

  constructor(options: ControllerProposalOptions) {
    this.#options = options;
    this.data = encodeControllerEntry(options.codec, options.command, options.requestId, options.author);
  }

  spares(): boolean {
    return true;
  }

  prepare(): void {
    stampControllerEntry(this.data, this.#options.stamp());
  }

  out(): Writer {
    return this.#out;
  }

  applied(): void {
    this.#options.done(decodeControllerResponse(this.#options.codec, this.#out.finish()));
  }

  refused(refused: Refusal): void {
    this.#options.done({ refused });
  }

  lost(): void {
    this.#options.done({ refused: 'lost' });
  }
}

/** A driver's proposal to a data group. It has no reply: the driver reads the outcome from the state. */
export class BackgroundProposal implements Proposal {
  readonly data: Uint8Array;
  readonly #stamp: () => void;
  readonly #settled: () => void;

  constructor(data: Uint8Array, stamp: (data: Uint8Array) => void, settled: () => void) {
    this.data = data;
    this.#stamp = () => stamp(data);
    this.#settled = settled;
  }

  spares(): boolean {
    return true;
  }

  prepare(): void {
    this.#stamp();
  }

  out(): undefined {
    return undefined;
  }

  applied(): void {
    this.#settled();
  }

  refused(): void {
    this.#settled();
  }

  lost(): void {
    this.#settled();
  }
}
