import type { ParamsOf } from '@lockstep/client/internal/protocol';
import type { AuditLog } from '../../service/audit/audit-log.ts';
import { type AuditedMethod, auditedMethods } from '../../service/audit/audited-requests.ts';
import type { Service } from '../../service/service.ts';
import type { RequestOf } from '../../store.ts';
import { decodeRange } from './key-value-codec.ts';
import type { Method, Methods } from './methods/method-types.ts';

/** The requests whose logged fields differ from those of their params. */
const requestsOf: {
  readonly [Name in AuditedMethod]?: (params: ParamsOf<Name>) => RequestOf<Name>;
} = {
  'auth.roleGrantPermission': (params) => ({
    role: params.role,
    permission: { kind: params.permission, ...decodeRange(params) },
  }),
  'auth.roleRevokePermission': (params) => ({ role: params.role, range: decodeRange(params) }),
  'maintenance.erase': (params) => decodeRange(params),
};

/**
 * Wraps the methods that the audit log records, which leaves the others without any overhead. It
 * wraps whole methods because those that a gateway forwards never reach its store.
 */
export function withAudit(methods: Methods, service: Service): Methods {
  const { audit } = service;
  if (audit === undefined) return methods;
  const audited = auditedMethods.map((name) => [name, auditedMethod(name, methods[name], audit)]);
  const login: Method<'auth.login'> = (params, store, context) =>
    service.auditLogin(
      params.name,
      context.caller.address,
      methods['auth.login'](params, store, context),
    );
  return { ...methods, ...Object.fromEntries(audited), 'auth.login': login };
}

function auditedMethod<Name extends AuditedMethod>(
  name: Name,
  method: Methods[Name],
  audit: AuditLog,
): Method<Name> {
  return (params, store, context) => {
    const request: object = requestsOf[name]?.(params) ?? params;
    return audit.request(name, context.caller, request, method(params, store, context));
  };
}
