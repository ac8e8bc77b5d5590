/** The first page about the fleet itself: its leader, its rates, and the map of its work and agents. */
import { overview } from '../../state/shown.ts';
import { Sheet } from '../overview/sheet.tsx';
import { Figures } from './figures.tsx';
import { FleetMap } from './fleet-map.tsx';
import { Leader } from './leader.tsx';

export function FleetPage() {
  const fleet = overview.value;
  return (
    <Sheet>
      {fleet !== null && (
        <>
          <Leader fleet={fleet} />
          <FleetMap fleet={fleet} />
          <Figures fleet={fleet} />
        </>
      )}
    </Sheet>
  );
}
