import type { ClusterWideResult } from '@lockstep/client/internal/protocol';
import { missingMemberText } from '@lockstep/editing';
import { pluralize } from '../framework/index.ts';

/** Returns a sentence for each place whose clients a result may lack. */
export function blindSpotsOf({
  missing,
  isGateway,
  gateways = 0,
}: ClusterWideResult & { readonly gateways?: number }): string[] {
  return [
    ...missing.map(missingMemberText),
    ...(isGateway ? ['this endpoint is a gateway, which knows only its own clients'] : []),
    ...(gateways > 0
      ? [`members cannot see the readers behind ${pluralize(gateways, 'gateway')}`]
      : []),
  ];
}

export async function orTooOld<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'unknown_method'))
      throw error;
    throw new Error(
      'this endpoint runs a version before 3.0, which cannot list its clients; use an upgraded member',
    );
  }
}
