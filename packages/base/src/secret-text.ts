/** The text of token, certificate and key files, as editors, manifests and variables leave it. */

/** Returns the lines of a token file that are neither empty nor comments, with their numbers. */
export function tokenLines(text: string): { readonly token: string; readonly line: number }[] {
  return text
    .split(/\r\n?|\n/)
    .map((line, at) => ({ token: line.trim(), line: at + 1 }))
    .filter(({ token }) => token !== '' && !token.startsWith('#'));
}

/** Returns the first token of a file. A text without one is returned whole, because a token may begin with `#`. */
export function firstToken(text: string): string {
  return tokenLines(text)[0]?.token ?? text.trim();
}

/** Rewrites PEM blocks that are indented, on one line or written with `\n` in the form that OpenSSL reads. */
export function normalizePem(text: string): string {
  return text.replace(
    /-----BEGIN ([A-Z\d ]+)-----([^-]+)-----END \1-----\n?/g,
    (_block, label: string, body: string, at: number) => {
      const lines = body.replace(/\\+[nr]|\s/g, '').replace(/.{1,64}/g, '$&\n');
      return `${at === 0 ? '' : '\n'}-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
    },
  );
}

/** Returns each certificate of a PEM text. */
export function certificateBlocks(text: string): string[] {
  return normalizePem(text).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}
