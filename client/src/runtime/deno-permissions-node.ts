type Permission =
  | { readonly name: 'sys'; readonly kind: string }
  | { readonly name: 'env'; readonly variable: string }
  | { readonly name: 'read'; readonly path: URL };

interface DenoPermissions {
  querySync(permission: Permission): { readonly state: string };
}

/** Returns false if Deno would deny access or prompt the user. Always true in other runtimes. */
export function isPermitted(permission: Permission): boolean {
  const { Deno } = globalThis as { Deno?: { permissions: DenoPermissions } };
  return (Deno?.permissions.querySync(permission).state ?? 'granted') === 'granted';
}
