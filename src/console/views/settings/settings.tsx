/** The fleet's settings, each with the agent that gave its value. */
import { settingText } from '../../../lib/setting-text.ts';
import type { FleetSettings } from '../../api/shapes.ts';
import { Nothing } from '../../parts/nothing.tsx';
import { ReportTable, type ReportColumn } from '../../parts/report-table.tsx';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { clock } from '../../parts/wording.ts';
import { shownAt } from '../../state/shown.ts';

type Setting = FleetSettings['settings'][number];

const columns: readonly ReportColumn<Setting>[] = [
  { head: 'Setting', isText: true, cell: ({ name }) => name },
  { head: 'Value', cell: settingText },
  { head: 'Set by', isText: true, cell: ({ by }) => by ?? <span class="dim">default</span> },
  { head: 'Since', isText: true, cell: ({ since }) => since !== null && clock(since, shownAt.value) },
];

export function Settings() {
  const { data, problem } = useFetched<FleetSettings>('settings', {}, { pauseMs: SLOW_PAUSE_MS });
  return (
    // It has no link, so the keyboard could otherwise not scroll it.
    <div class="report" role="group" aria-label="Settings" tabIndex={0}>
      <header>
        <h1>Settings</h1>
      </header>
      {(data === null || problem !== null) && <Nothing class="region" isKnown={false} problem={problem} />}
      {data !== null && (
        <ReportTable<Setting>
          title="In force"
          note="A value holds until an electable agent sets another, or until the command “conclave settings reset” removes it."
          empty="The ledger has not stored them yet."
          columns={columns}
          rows={data.settings}
          keyOf={({ name }) => name}
        />
      )}
    </div>
  );
}
