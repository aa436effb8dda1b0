/** Extends the usual advice for an unreachable store if the error of the dial points to TLS or DNS. */
export function adviceForLink(error: string, usual: string): string {
  if (/no TLS at the other end|it may require TLS/.test(error))
    return `if only some stores have TLS, restart those with --allow-plaintext; otherwise ${usual}`;
  // The name of a container resolves only while it runs.
  if (error.includes('the DNS lookup'))
    return `check the host name and the DNS server; if both are in order, ${usual}`;
  return usual;
}
