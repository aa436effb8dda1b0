// The entry points that have an API reference, and the pages of each.

export interface Page {
  readonly file: string;
  readonly title: string;
  readonly introduction: string;
  /** Replaces the page's table of contents with a table of the error classes. */
  readonly listsErrorClasses?: boolean;
  /** Patterns for names or source paths, by heading. A declaration belongs to the first section that matches. */
  readonly sections: Readonly<Record<string, RegExp>>;
}

export interface Reference {
  readonly title: string;
  /** The paths are relative to the repository. */
  readonly entryPoint: string;
  readonly directory: string;
  readonly introduction: string;
  readonly pages: readonly Page[];
  /** Types that the exports mention, and that need no entry. */
  readonly notExported: readonly string[];
}

const GENERATED = 'These pages are generated from the doc comments in the source.';

const ERROR_ADVICE = `Each error extends [\`FlotillaError\`](#abstract-flotillaerror). Test for one with \`instanceof\` or by its \`code\`.
The client retries temporary failures itself, so [\`retry\`](#retry) is advice for a new call. Before you repeat a write,
check the error's [\`outcome\`](#outcome).

The [HTTP API](../../guide/http.md#errors) and the [Raft library](../raft/errors.md) have their own lists.`;

const errors: Page = {
  file: 'errors',
  title: 'Errors',
  introduction: `The error codes of the client, with their meaning and what to do.\n\n${ERROR_ADVICE}`,
  listsErrorClasses: true,
  sections: { 'Fields of errors': /errors?\.ts$/ },
};

const clientPages: readonly Page[] = [
  {
    file: 'data',
    title: 'Connections and data',
    introduction:
      '`connect` and its options, reads, writes, collections, typed views, transactions, watches and locks.',
    sections: {
      Connecting: /client\/src\/connect\.ts$/,
      'The client': /client\/src\/db\.ts$/,
      'Records, options and results': /client\/src\/(values|promise-operations|options\/|calls\/)/,
      Collections: /client\/src\/collections\//,
      'Typed views': /client\/src\/json\//,
      Transactions: /client\/src\/transactions\//,
      Snapshots: /client\/src\/snapshots\//,
      'Watches and mirrors': /client\/src\/watch\//,
      'Locks, leases and elections': /client\/src\/leases\//,
      'Work queues': /client\/src\/queue\//,
      Telemetry: /client\/src\/(telemetry|core\/)/,
    },
  },
  errors,
  {
    file: 'admin',
    title: 'Administration',
    introduction: 'The methods of `db.admin`: status, shards, replicas, users and backups.',
    sections: {
      'Cluster operations': /client\/src\/(admin|compact|evidence|scale|spl|verify)/,
      'Users and roles': /client\/src\/auth\//,
      Backups: /client\/src\/backup\//,
      'Cluster state and results': /(base|wire)\/src\//,
    },
  },
];

const RAFT_ERRORS = `The error codes of the library, and the fields of an error.

Each error extends \`FlotillaError\`, and its message says what to do. Before you repeat a command, check the error's
[\`outcome\`](../../library/using.md#timeouts-cancellation-and-errors). Most calls fail with a \`RaftError\`, whose codes are listed
[below](#rafterrorcode). Other errors have these codes:

- \`FLOTILLA_ABORTED\`: the call's \`signal\` was aborted.
- \`FLOTILLA_USAGE\`: an option, an argument or a value is invalid, or the runtime is not supported.
- \`FLOTILLA_LISTEN\`: the node cannot listen on its address.
- \`FLOTILLA_DATA_DIRECTORY\`: the directory is in use, belongs to another node, or cannot be used for another reason.
- \`FLOTILLA_CORRUPTION\`: a backup or a data directory is truncated or corrupt.
- \`FLOTILLA_NEWER_FORMAT\`: the data needs a higher \`applyVersion\`, or a later version of Flotilla.
- \`FLOTILLA_FILE\`: the file system failed during a backup or a recovery.

The rest of this page describes the types:`;

const raftPages: readonly Page[] = [
  {
    file: 'node',
    title: 'Nodes',
    introduction: '`openRaft` and its options, the methods and status of a node, backup and recovery.',
    sections: {
      'Opening a node': /^(openRaft|NodeOptions)$/,
      'Using a node': /^(RaftNode|RaftService|\w*(Call|Read)Options)$/,
      'Status and metrics': /(Status|MemberProgress|Metrics)$/,
      'Backup and recovery': /library\/src\/(backup|recovery)\//,
    },
  },
  {
    file: 'machine',
    title: 'State machines',
    introduction: 'The functions that an application provides, and their arguments.',
    sections: { Machines: /Machine$/, 'State and context': /library\/src\/machine-api\.ts$/ },
  },
  {
    file: 'errors',
    title: 'Errors',
    introduction: RAFT_ERRORS,
    sections: { 'Codes of RaftError': /^RaftErrorCode$/, 'Error classes': /Error$/ },
  },
];

export const clientReference: Reference = {
  title: 'Client API',
  entryPoint: 'packages/client/src/index.ts',
  directory: 'docs/reference/client',
  introduction: `The exports of \`@flotilla/client\` and \`flotilla/client\`. Durations are in milliseconds. A type without a link is
not exported by name; an editor shows its fields. In the examples, \`db\` is the result of \`connect\`.
For longer examples, see [Using the client](../../guide/client.md).

${GENERATED}`,
  pages: clientPages,
  // The comment of `Mirror` lists its events.
  notExported: ['MirrorEvents'],
};

export const raftReference: Reference = {
  title: 'Raft library API',
  entryPoint: 'packages/library/src/index.ts',
  directory: 'docs/reference/raft',
  introduction: `The exports of \`flotilla/raft\`. Durations are in milliseconds. For examples, see
[Raft as a library](../../library/using.md).

${GENERATED}`,
  pages: raftPages,
  notExported: [],
};

export const references: readonly Reference[] = [clientReference, raftReference];
