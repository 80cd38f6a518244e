/** Parses `host:port` or `[ipv6]:port`. Null: not an address. */
export function partsOfAddress(
  text: string,
): { readonly host: string; readonly inBrackets: boolean; readonly port: number } | null {
  const match = /^(?:\[([^\]]{1,253})\]|([^\s:/@?#[\]]{1,253})):(\d{1,5})$/.exec(text);
  if (match === null) return null;
  const [, bracketed, plain, digits] = match;
  const port = Number(digits);
  if (port < 1 || port > 65_535) return null;
  return { host: bracketed ?? plain ?? '', inBrackets: bracketed !== undefined, port };
}

/** Whether only this machine can reach the address. */
export function isLoopback({ host }: { readonly host: string }): boolean {
  return /^(localhost|::1|127(\.\d{1,3}){3})$/.test(host);
}

/**
 * Whether the host stands for all addresses of a machine. A node can listen there, but others can't
 * reach it there.
 */
export function isUnspecified({ host }: { readonly host: string }): boolean {
  return /^[0:.]+$/.test(host);
}
