import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import {
  type Attributes,
  type Counter,
  type Histogram,
  type MeterProvider,
  metrics,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  type TracerProvider,
  trace,
} from '@opentelemetry/api';
import type { ClientEvent } from './core/client-event.ts';
import { checkOptions } from './options/check.ts';
import { EVENT_CHANNEL, OPERATION_CHANNEL, type OperationMessage } from './telemetry.ts';

/** The entry point `flotilla/otel`. It reads only the diagnostics channels, so it serves every copy of the client. */

/** The options of {@link instrument}. */
export interface InstrumentOptions {
  /** Default: the global provider. */
  readonly tracerProvider?: TracerProvider;
  /** Default: the global provider. */
  readonly meterProvider?: MeterProvider;
  /** Adds keys and error messages to spans. Default: false, because they may contain personal data. */
  readonly recordKeys?: boolean;
}

/** The result of {@link instrument}. */
export interface Instrumentation {
  /** Stops the reporting. */
  disable(): void;
}

interface Instruments {
  readonly duration: Histogram;
  readonly retries: Counter;
  readonly disconnects: Counter;
}

const SCOPE = 'flotilla';
const SYSTEM = { 'db.system.name': 'flotilla' };

function instrumentsOf(provider: MeterProvider): Instruments {
  const meter = provider.getMeter(SCOPE);
  return {
    duration: meter.createHistogram('db.client.operation.duration', {
      description: 'Duration of database client operations.',
      unit: 's',
      advice: { explicitBucketBoundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] },
    }),
    retries: meter.createCounter('flotilla.client.retries', {
      description: 'Automatic retries of operations.',
      unit: '{retry}',
    }),
    disconnects: meter.createCounter('flotilla.client.disconnects', {
      description: 'Connections to stores that were lost or could not be made.',
      unit: '{connection}',
    }),
  };
}

/**
 * Follows a global provider that is registered later. The API does so only for tracers, and only within one of its
 * copies, of which a program that mixes `import` and `require` has two.
 */
function following<Provider, T>(current: () => Provider, create: (provider: Provider) => T): () => T {
  let last: { readonly provider: Provider; readonly created: T } | undefined;
  return () => {
    const provider = current();
    if (last === undefined || last.provider !== provider) last = { provider, created: create(provider) };
    return last.created;
  };
}

function serverAttributes(address: string): Attributes {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  return host === undefined
    ? { 'server.address': address }
    : { 'server.address': host, 'server.port': Number(port) };
}

/** Returns the attributes that describe an error. A transaction also fails with whatever its body throws. */
function errorAttributes(error: unknown): Attributes {
  if (error === undefined) return {};
  if (!(error instanceof Error)) return { 'error.type': '_OTHER' };
  const { code, outcome } = error as { readonly code?: unknown; readonly outcome?: string };
  if (typeof code !== 'string' || !code.startsWith('FLOTILLA_')) return { 'error.type': error.name };
  return { 'error.type': code, 'db.response.status_code': code, 'flotilla.outcome': outcome };
}

/**
 * Records a finished call as a span. The message is published in the asynchronous context of the caller, whose
 * active span becomes the parent.
 */
function recordSpan(tracer: Tracer, call: OperationMessage, common: Attributes, recordKeys: boolean): void {
  const { operation, endpoint, key, batchSize = 0, durationMs, error } = call;
  const attributes = { ...common };
  if (batchSize > 1) attributes['db.operation.batch.size'] = batchSize;
  if (recordKeys && key !== undefined) attributes['db.query.text'] = `${operation} ${key}`;
  const endTime = performance.now();
  const startTime = endTime - durationMs;
  const span = tracer.startSpan(`${operation} ${endpoint}`, { kind: SpanKind.CLIENT, attributes, startTime });
  if (error !== undefined) {
    const description = recordKeys && error instanceof Error ? { message: error.message } : {};
    span.setStatus({ code: SpanStatusCode.ERROR, ...description });
  }
  span.end(endTime);
}

/** Reports the calls of all clients in this thread as OpenTelemetry spans and metrics. Call it once. */
export function instrument(options: InstrumentOptions = {}): Instrumentation {
  checkOptions('instrument', options, {
    options: { tracerProvider: 'value', meterProvider: 'value', recordKeys: 'boolean' },
  });
  const tracer = following(
    () => options.tracerProvider ?? trace.getTracerProvider(),
    (provider) => provider.getTracer(SCOPE),
  );
  const instruments = following(() => options.meterProvider ?? metrics.getMeterProvider(), instrumentsOf);
  const onOperation = (message: unknown): void => {
    const call = message as OperationMessage;
    const attributes = {
      ...SYSTEM,
      'db.operation.name': call.operation,
      ...serverAttributes(call.endpoint),
      ...errorAttributes(call.error),
    };
    recordSpan(tracer(), call, attributes, options.recordKeys === true);
    instruments().duration.record(call.durationMs / 1000, attributes);
  };
  const onEvent = (message: unknown): void => {
    const event = message as ClientEvent;
    if (event.event === 'retry')
      instruments().retries.add(1, { ...SYSTEM, 'flotilla.retry.reason': event.reason });
    if (event.event === 'disconnected')
      instruments().disconnects.add(1, { ...SYSTEM, ...serverAttributes(event.address) });
  };
  subscribe(OPERATION_CHANNEL, onOperation);
  subscribe(EVENT_CHANNEL, onEvent);
  return {
    disable() {
      unsubscribe(OPERATION_CHANNEL, onOperation);
      unsubscribe(EVENT_CHANNEL, onEvent);
    },
  };
}
