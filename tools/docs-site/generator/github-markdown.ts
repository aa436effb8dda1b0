// Makes VitePress read Markdown that is written for GitHub.
import type { MarkdownEnv, MarkdownRenderer } from 'vitepress';
import { siteLinkOf } from '../paths.ts';

/** Comments, line breaks and the anchors of the API references. Vue would take any other tag for a component. */
const ALLOWED_HTML = /^(?:<!--[\s\S]*-->|<br ?\/?>|<a id="[^"]*">|<\/a>)$/;

/** Shows text such as `<shard>` and `{{.spec.replicas}}` as it is written. */
export function literalText(md: MarkdownRenderer): void {
  const { rules } = md.renderer;
  md.disable('html_block');
  rules.html_inline = (tokens, at) => {
    const html = tokens[at]?.content ?? '';
    return ALLOWED_HTML.test(html) ? html : md.utils.escapeHtml(html);
  };
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    if (render !== undefined) rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}

/** Points the links and images of each page at the site's copies of the files in the repository `root`. */
export function repositoryLinks(md: MarkdownRenderer, root: string): void {
  md.core.ruler.after('inline', 'repository-links', ({ tokens, env }) => {
    const { relativePath } = env as MarkdownEnv;
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const attribute = token.type === 'image' ? 'src' : 'href';
      const link = token.attrGet(attribute);
      if (link !== null) token.attrSet(attribute, siteLinkOf(root, relativePath, link));
    }
  });
}
