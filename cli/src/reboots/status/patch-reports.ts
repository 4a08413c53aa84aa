import { askAboutPackage, withCoordinator } from '@lockstep/reboot-coordinator/internal';
import {
  hasAllAnswers,
  packageLines,
  packageReport,
  patchLines,
  patchReport,
} from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, WantedVersion } from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Answer,
  type Context,
  exitCodes,
  printableText,
  withClient,
} from '../../framework/index.ts';
import { withOperator } from '../with-operator.ts';
import { filterStatus, shownMax } from './fleet-status.ts';

export async function readPatchReport(
  context: Context,
  group: string | undefined,
): Promise<Answer> {
  const status = await withOperator(context, async (operator, client) =>
    withCoordinator(client, await operator.reader.status()),
  );
  return answerOf(patchReport(ofGroup(status, group)), patchLines, group);
}

export async function readPackageReport(
  context: Context,
  group: string | undefined,
  wanted: WantedVersion,
): Promise<Answer> {
  const { status, question } = await withClient(context, (client) =>
    askAboutPackage(client, wanted.name, (answers) =>
      hasAllAnswers(ofGroup(answers.status, group), answers.question),
    ),
  );
  return answerOf(packageReport(ofGroup(status, group), question, wanted), packageLines, group);
}

function ofGroup(status: FleetStatus, group: string | undefined): FleetStatus {
  return filterStatus(status, { group, labels: undefined, host: undefined });
}

function answerOf<Report extends { readonly isPatched: boolean }>(
  report: Report,
  linesOf: (report: Report, shownMax: number) => string[],
  group: string | undefined,
): Answer {
  const lines = linesOf(report, group === undefined ? shownMax : Number.POSITIVE_INFINITY);
  return {
    json: report,
    text: lines.map(printableText),
    exitCode: report.isPatched ? exitCodes.ok : exitCodes.different,
  };
}
