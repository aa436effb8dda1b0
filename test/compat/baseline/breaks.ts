import { must } from '@flotilla/base';
import { nameOfItem, pathOf, REQUIRED, type Surface } from './surface.ts';

/** A difference that breaks a program written against the baseline. */
export interface Break {
  readonly text: string;
  /** What its upgrade step must name: the item, and the member if the item remains. */
  readonly names: readonly string[];
}

export function breaksOf(baseline: Surface, current: Surface): Break[] {
  return [...baseline].flatMap(([item, before]): Break[] => {
    const after = current.get(item);
    const breakOf = (member: string, problem: string): Break => ({
      text: `${item.replace(REQUIRED, '')}: ${member} ${problem}`,
      names: [nameOfItem(item), ...pathOf(member).slice(-1)],
    });
    if (item.startsWith(REQUIRED))
      return (after ?? [])
        .filter((each) => !before.includes(each))
        .map((each) => breakOf(each, 'is required'));
    if (after === undefined) return [{ text: `${item} is missing`, names: [nameOfItem(item)] }];
    const missing = [...new Set(before).difference(new Set(after))];
    return missing
      .filter(
        (each) => !missing.some((outer) => each.startsWith(`${outer}.`) || each.startsWith(`${outer}=`)),
      )
      .map((each) => breakOf(each, 'is missing'));
  });
}

/** Returns the breaks that have no upgrade step: a bullet under "Before you upgrade" of `version` that shows their names as code. */
export function withoutUpgradeStep(breaks: readonly Break[], changelog: string, version: string): Break[] {
  const section = must(
    changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version),
    `a section ${version} in the changelog`,
  );
  const advice = section.split(/^### /m).find((text) => text.startsWith('Before you upgrade\n')) ?? '';
  const steps = advice.split(/^- /m).map(namesInCode);
  return breaks.filter(({ names }) => !steps.some((step) => names.every((name) => step.has(name))));
}

/** The words in the code spans and code blocks of a Markdown text. `/v1/get` and `--force` are one word each. */
export function namesInCode(markdown: string): Set<string> {
  const code = markdown.match(/```[\s\S]*?```|`[^`]+`/g) ?? [];
  return new Set(code.flatMap((text) => text.match(/[\w@/-]+/g) ?? []));
}
