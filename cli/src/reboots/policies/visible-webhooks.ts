import { DeniedError, InvalidError } from '@lockstep/client';
import type { Operator } from '@lockstep/reboot-coordinator';

/** Returns the webhooks of the fleet, or why this user does not see them. */
export async function visibleWebhooks(operator: Operator): Promise<Webhooks> {
  try {
    return { urls: await operator.webhooks() };
  } catch (error) {
    if (error instanceof DeniedError) return { urls: [], fault: 'not visible to this user' };
    if (error instanceof InvalidError) return { urls: [], fault: error.message };
    throw error;
  }
}

export interface Webhooks {
  /** The webhook URLs, with their secret parts masked. */
  readonly urls: readonly string[];
  readonly fault?: string;
}
