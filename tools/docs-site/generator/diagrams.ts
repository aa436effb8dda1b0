// Renders Mermaid blocks to SVG during the build, once for each colour scheme.
import mermaid from 'mermaid';
import verdana from 'mermaid/fonts/verdana.json' with { type: 'json' };
import type { MarkdownEnv, MarkdownRenderer } from 'vitepress';

const themes = { light: 'classic', dark: 'classic-dark' } as const;

export const DIAGRAM_STYLE = `
.diagram { margin: 24px 0; }
.diagram img { margin: auto; }
.dark .diagram .light-scheme, html:not(.dark) .diagram .dark-scheme { display: none; }
`;

/** Mermaid loads the code for each type of diagram asynchronously, and Markdown is rendered synchronously. */
export function prepareDiagrams(): Promise<void> {
  // Text is measured here, not in the browser. Verdana is wide, so the text also fits in the fonts that replace it.
  mermaid.initialize({
    fontFamily: 'Verdana, "DejaVu Sans", sans-serif',
    fontTables: [verdana],
    sequence: { mirrorActors: false },
  });
  return mermaid.preload({ types: ['flowchart', 'sequence'], themes: Object.values(themes) });
}

function imageOf(source: string, scheme: keyof typeof themes, alt: string): string {
  const { svg, width } = mermaid.renderSync(source, { config: { theme: themes[scheme] } });
  const url = `data:image/svg+xml;base64,${Buffer.from(svg).toString('base64')}`;
  return `<img class="${scheme}-scheme" width="${Math.ceil(width)}" alt="${alt}" src="${url}">`;
}

/** Throws if a diagram is invalid or has no text alternative. */
export function diagrams(md: MarkdownRenderer): void {
  md.core.ruler.push('diagrams', ({ tokens }) => {
    for (const token of tokens)
      if (token.type === 'fence' && token.info === 'mermaid') token.type = 'diagram';
  });
  md.renderer.rules.diagram = (tokens, at, _options, { relativePath }: MarkdownEnv) => {
    const source = tokens[at]?.content ?? '';
    const description = /^\s*accDescr: (.+)/m.exec(source)?.[1];
    if (description === undefined)
      throw new Error(`a diagram in ${relativePath} needs a line "accDescr: TEXT"`);
    const alt = md.utils.escapeHtml(description);
    return `<div class="diagram">${imageOf(source, 'light', alt)}${imageOf(source, 'dark', alt)}</div>\n`;
  };
}
