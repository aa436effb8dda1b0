import { callKubernetes } from '@flotilla/server/kubernetes';
import { CommandFailure, ExitCode } from '../../../framework/failure.ts';

/** The two Kubernetes objects that the scaler uses: the StatefulSet `NAME` and the ConfigMap `NAME-scaler`. */

export interface StatefulSet {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion: string;
    readonly generation: number;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec: { readonly replicas: number; readonly ordinals?: { readonly start?: number } };
  readonly status: { readonly replicas: number; readonly observedGeneration?: number };
}

export interface ScalerState {
  /** The cluster that the pods belong to. The stores of other clusters may have the same names. */
  readonly clusterId?: string;
  /** An admission policy refuses to create the StatefulSet with fewer pods. */
  readonly minReplicas?: string;
  /** The number of stores that was reached. It is empty during a change. */
  readonly stores?: string;
  readonly status?: string;
}

export interface StateMap {
  readonly metadata: { readonly resourceVersion: string };
  readonly data?: ScalerState;
}

interface Location {
  readonly api: string;
  readonly credentials: string;
  readonly namespace: string;
  readonly name: string;
}

/** Each change fails if the object has changed since it was read. */
export class KubernetesObjects {
  readonly #location: Location;
  readonly #setPath: string;
  readonly #statePath: string;

  constructor(location: Location) {
    const { namespace, name } = location;
    this.#location = location;
    this.#setPath = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`;
    this.#statePath = `/api/v1/namespaces/${namespace}/configmaps/${name}-scaler`;
  }

  readSet(): Promise<StatefulSet> {
    return this.#call(this.#setPath);
  }

  async resize({ metadata: { resourceVersion } }: StatefulSet, replicas: number): Promise<void> {
    await this.#call(`${this.#setPath}/scale`, { metadata: { resourceVersion }, spec: { replicas } });
  }

  readState(): Promise<StateMap> {
    return this.#call(this.#statePath);
  }

  /** Returns the new object. Sends no request if the fields have these values already. */
  async record(state: StateMap, data: ScalerState): Promise<StateMap> {
    if (Object.entries(data).every(([key, value]) => state.data?.[key as keyof ScalerState] === value))
      return state;
    return await this.#call(this.#statePath, {
      metadata: { resourceVersion: state.metadata.resourceVersion },
      data,
    });
  }

  async #call<T>(path: string, patch?: object): Promise<T> {
    const { api, credentials } = this.#location;
    try {
      return await callKubernetes<T>(new URL(path, api), credentials, patch);
    } catch (error) {
      throw new CommandFailure(
        `cannot ${patch === undefined ? 'read' : 'change'} ${path}: ${(error as Error).message}`,
        ExitCode.unavailable,
        'FLOTILLA_UNAVAILABLE',
        { retry: 'backoff', outcome: patch === undefined ? 'not-applied' : 'unknown' },
      );
    }
  }
}
