/** The switch that limits a history to its transitions. It is part of the address. */
import { go, route } from '../../state/route.ts';

export function showsOnlyTransitions(): boolean {
  return route.value.filter['history'] === 'transitions';
}

export function OnlyTransitions() {
  const isOn = showsOnlyTransitions();
  const toggle = (): void =>
    go({ filter: { ...route.value.filter, history: isOn ? '' : 'transitions', event: '' } }, false);
  return (
    <label class="only-transitions">
      <input class="tick" type="checkbox" checked={isOn} onChange={toggle} /> Only transitions
    </label>
  );
}
