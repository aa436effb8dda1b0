// Divides the exports of an entry point into pages and sections, by their names or source files.
import {
  Comment,
  DeclarationReflection,
  type ProjectReflection,
  ReflectionGroup,
  ReflectionKind,
} from 'typedoc';
import type { Page, Reference } from './references.ts';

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

/** Moves every export into a module of its page. Throws if no section matches one. */
export function arrangePages(project: ProjectReflection, { pages, introduction }: Reference): void {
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
      `${page.introduction}\n\n${page.listsErrorClasses ? table : contentsOf(page)}`,
    );
    module.groups = Object.entries(page.sections).map(([heading, pattern]) => {
      const section = new ReflectionGroup(heading, module);
      for (const each of exports) {
        const keys = [each.name, each.sources?.[0]?.fullFileName ?? ''];
        if (each.parent !== project || !keys.some((key) => pattern.test(key))) continue;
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
    throw new Error(`no section lists ${unplaced.join(', ')}: add a pattern to references.ts`);
  project.groups = [index];
  project.comment = commentOf(introduction);
}
