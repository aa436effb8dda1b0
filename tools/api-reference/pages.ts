// Divides the exports of the client into pages and sections, by the file that declares them.
import {
  Comment,
  DeclarationReflection,
  type ProjectReflection,
  ReflectionGroup,
  ReflectionKind,
} from 'typedoc';

interface Page {
  readonly file: string;
  readonly title: string;
  readonly introduction: string;
  /** Patterns for source paths, by heading. A declaration belongs to the first section that matches. */
  readonly sections: Readonly<Record<string, RegExp>>;
}

const errors: Page = {
  file: 'errors',
  title: 'Errors',
  introduction: 'Every error code, with its meaning and what to do.',
  sections: { 'Fields of errors': /errors?\.ts$/ },
};

const pages: readonly Page[] = [
  {
    file: 'data',
    title: 'Connections and data',
    introduction: '`connect` and its options, reads, writes, typed views, transactions, watches and locks.',
    sections: {
      Connecting: /client\/src\/connect\.ts$/,
      'The client': /client\/src\/db\.ts$/,
      'Records, options and results': /client\/src\/(values|promise-operations|options\/|calls\/)/,
      'Typed views': /client\/src\/json\//,
      Transactions: /client\/src\/transactions\//,
      'Watches and mirrors': /client\/src\/watch\//,
      'Locks, leases and elections': /client\/src\/leases\//,
      Telemetry: /client\/src\/(telemetry|core\/)/,
    },
  },
  errors,
  {
    file: 'admin',
    title: 'Administration',
    introduction: 'The methods of `db.admin`: status, shards, replicas, users and backups.',
    sections: {
      'Cluster operations': /client\/src\/(admin|compact|evidence|scale|verify)/,
      'Users and roles': /client\/src\/auth\//,
      Backups: /client\/src\/backup\//,
      'Cluster state and results': /(base|wire)\/src\//,
    },
  },
];

const INTRODUCTION = `The exports of \`@flotilla/client\` and \`flotilla/client\`. Durations are in milliseconds. A type without a link is
not exported by name; an editor shows its fields. For examples, see [Using the client](../../guide/client.md).

These pages are generated from the doc comments in the source by \`npm run docs\`.`;

const ERROR_ADVICE = `Each error extends [\`FlotillaError\`](#abstract-flotillaerror). Test for one with \`instanceof\` or by its \`code\`.
The client retries temporary failures itself, so [\`retry\`](#retry) is advice for a new call. Before you repeat a write,
check the error's [\`outcome\`](#outcome).`;

/** A section starts with what can be called, and continues with the types of arguments and results. */
function isCallable(each: DeclarationReflection): boolean {
  return each.kindOf(ReflectionKind.Function) || each.getChildrenByKind(ReflectionKind.Method).length > 0;
}

function commentOf(text: string): Comment {
  return new Comment([{ kind: 'text', text }]);
}

function literalOf(error: DeclarationReflection, field: string): string | undefined {
  const type = error.children?.find(({ name }) => name === field)?.type;
  return type?.type === 'literal' ? String(type.value) : undefined;
}

/** Lists the error classes in one table. Only those with fields of their own keep a section. */
function tabulateErrors(all: readonly DeclarationReflection[]): string {
  const rows = all.flatMap((error) => {
    const code = literalOf(error, 'code');
    if (code === undefined) return [];
    const meaning = Comment.combineDisplayParts(error.comment?.summary).replaceAll('\n', ' ');
    const row = `| \`${code}\` | \`${error.name}\` | \`${literalOf(error, 'retry')}\` | ${meaning} |`;
    const fields = error.children?.filter((each) => !each.inheritedFrom && !each.overwrites) ?? [];
    if (fields.length === 0) error.project.removeReflection(error);
    else for (const group of error.groups ?? []) group.children = fields;
    return [row];
  });
  return [
    '| Code | Class | `retry` | Meaning and what to do |',
    '| --- | --- | --- | --- |',
    ...rows.sort(),
  ].join('\n');
}

function contentsOf({ sections }: Page): string {
  const anchorOf = (heading: string): string =>
    heading.toLowerCase().replaceAll(',', '').replaceAll(' ', '-');
  return Object.keys(sections)
    .map((heading) => `- [${heading}](#${anchorOf(heading)})`)
    .join('\n');
}

export function titleOf(file: string): string {
  return pages.find((page) => page.file === file)?.title ?? file;
}

/** Moves every export into a module of its page. Throws if no section matches one. */
export function arrangePages(project: ProjectReflection): void {
  const table = tabulateErrors([...(project.children ?? [])]);
  const exports = [...(project.children ?? [])].sort(
    (a, b) => Number(isCallable(b)) - Number(isCallable(a)) || a.name.localeCompare(b.name, 'en'),
  );
  const index = new ReflectionGroup('Pages', project);
  for (const page of pages) {
    const module = new DeclarationReflection(page.file, ReflectionKind.Module, project);
    project.registerReflection(module, undefined, undefined);
    project.addChild(module);
    index.children.push(module);
    module.comment = commentOf(
      `${page.introduction}\n\n${page === errors ? `${ERROR_ADVICE}\n\n${table}` : contentsOf(page)}`,
    );
    module.groups = Object.entries(page.sections).map(([heading, pattern]) => {
      const section = new ReflectionGroup(heading, module);
      for (const each of exports) {
        if (each.parent !== project || !pattern.test(each.sources?.[0]?.fullFileName ?? '')) continue;
        project.removeChild(each);
        each.parent = module;
        module.addChild(each);
        section.children.push(each);
      }
      return section;
    });
  }
  const unplaced = exports.filter(({ parent }) => parent === project).map(({ name }) => name);
  if (unplaced.length > 0)
    throw new Error(`no section lists ${unplaced.join(', ')}: add a pattern to pages.ts`);
  project.groups = [index];
  project.comment = commentOf(INTRODUCTION);
}
