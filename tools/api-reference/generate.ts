// Generates the client's API reference from its doc comments, with TypeDoc.
import { join } from 'node:path';
import {
  Application,
  type Context,
  Converter,
  type DeclarationReflection,
  type Reflection,
  ReflectionKind,
  TSConfigReader,
  type TypeDocOptions,
} from 'typedoc';
import {
  type MarkdownPageEvent,
  MarkdownTheme,
  type MarkdownThemeContext,
  type PluginOptions,
} from 'typedoc-plugin-markdown';
import { arrangePages, titleOf } from './pages.ts';

const root = join(import.meta.dirname, '..', '..');

export const REFERENCE_DIRECTORY = join(root, 'docs', 'reference', 'client');

const options: TypeDocOptions & PluginOptions = {
  name: 'Client API',
  entryPoints: [join(root, 'packages/client/src/index.ts')],
  tsconfig: join(import.meta.dirname, 'tsconfig.json'),
  plugin: [import.meta.resolve('typedoc-plugin-markdown')],
  theme: 'compact',
  // The repository's own compiler checks the types.
  skipErrorChecking: true,
  logLevel: 'Warn',
  readme: 'none',
  disableGit: true,
  sourceLinkTemplate: '{path}',
  excludeInternal: true,
  excludeProtected: true,
  excludeExternals: true,
  excludePrivate: true,
  // The comment of `Mirror` lists its events.
  intentionallyNotExported: ['MirrorEvents'],
  sort: ['source-order'],
  router: 'module',
  pageTitleTemplates: { module: ({ name }) => titleOf(name) },
  indexFormat: 'table',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  expandObjects: true,
  expandParameters: true,
  parametersFormat: 'none',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  propertyMembersFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: {
    hideDefaults: true,
    hideInherited: true,
    hideModifiers: true,
    hideOverrides: true,
    hideSources: true,
  },
};

/** Omits what a signature already shows, and the inheritance of members. */
class CompactTheme extends MarkdownTheme {
  override getRenderContext(page: MarkdownPageEvent<Reflection>): MarkdownThemeContext {
    const context = super.getRenderContext(page);
    for (const name of ['signatureReturns', 'sources', 'inheritance', 'hierarchy'] as const) {
      context.partials[name] = () => '';
    }
    const { declarationTitle } = context.partials;
    // The table of properties says the same as the declaration.
    context.partials.declarationTitle = (model) => (model.children?.length ? '' : declarationTitle(model));
    return context;
  }
}

/** Removes constructors, because applications receive every object from the client, and deprecated names. */
function hide(reflection: Reflection): void {
  if (reflection.kindOf(ReflectionKind.Constructor) || reflection.isDeprecated()) {
    reflection.project.removeReflection(reflection);
  } else if (reflection.isDeclaration()) {
    // TypeDoc takes a method with a symbol as its name for an index signature.
    delete reflection.indexSignatures;
  }
}

/** Shows the alternatives of a type such as `(typeof states)[number]`. */
function resolveIndexedType(context: Context, reflection: DeclarationReflection): void {
  const declaration = context.getSymbolFromReflection(reflection)?.declarations?.[0];
  if (reflection.type?.type !== 'indexedAccess' || declaration === undefined) return;
  const type = context.checker.getTypeAtLocation(declaration);
  reflection.type = context.converter.convertType(context.withScope(reflection), type);
}

/** Replaces the contents of `directory` with the pages. Throws if TypeDoc reports a problem, such as a broken link. */
export async function generateReference(directory: string): Promise<void> {
  const app = await Application.bootstrapWithPlugins({ ...options, out: directory }, [new TSConfigReader()]);
  app.renderer.defineTheme('compact', CompactTheme);
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) =>
    Object.values(project.reflections).forEach(hide),
  );
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, resolveIndexedType);
  const project = await app.convert();
  if (project !== undefined) {
    app.validate(project);
    arrangePages(project);
    await app.generateOutputs(project);
  }
  if (app.logger.hasErrors() || app.logger.hasWarnings())
    throw new Error('TypeDoc failed: see its messages above');
}
