/** The overview: one sentence about the fleet and its work, what needs attention, and the types. */
import { overview } from '../../state/shown.ts';
import { Attention } from './attention.tsx';
import { Sheet } from './sheet.tsx';
import { SourceTable } from './source-table.tsx';
import { useTypeRows } from './type-rows.ts';
import { TypeTable } from './type-table.tsx';
import { Verdict } from './verdict.tsx';

export function OverviewPage() {
  const fleet = overview.value;
  const types = useTypeRows();
  return (
    <Sheet>
      {fleet !== null && (
        <>
          <Verdict fleet={fleet} />
          <Attention fleet={fleet} />
          <SourceTable status={fleet.status} />
          <TypeTable {...types} />
        </>
      )}
    </Sheet>
  );
}
