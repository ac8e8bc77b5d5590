/** The schedules view and the limits view. Beside them opens a schedule, or the form to pause work. */
import { NEW_PAUSE, route } from '../../state/route.ts';
import { LimitList } from './limit-list.tsx';
import { NewPause } from './new-pause.tsx';
import { ScheduleList } from './schedule-list.tsx';
import { SchedulePanel } from './schedule-panel.tsx';
import '../../style/schedules.css';

export function Schedules() {
  const { id } = route.value;
  return (
    <div class="sheet listing schedules">
      <div>
        <h1 class="sr">Schedules</h1>
        <ScheduleList />
      </div>
      {id !== null && <SchedulePanel key={id} name={id} />}
    </div>
  );
}

export function Limits() {
  return (
    <div class="sheet listing schedules">
      <div>
        <h1 class="sr">Limits</h1>
        <LimitList />
      </div>
      {route.value.id === NEW_PAUSE && <NewPause />}
    </div>
  );
}
