/** A placeholder outline of the fleet map, shown before there is a fleet. */

const rows = [56, 96, 136];

export function Ghost() {
  return (
    <svg class="drawing ghost" viewBox="0 24 832 168" aria-hidden="true">
      <g class="shape">
        {rows.map((y) => (
          <g key={y}>
            <path d={`M0 ${y - 6}h88M0 ${y + 6}h56M600 ${y - 6}h88M600 ${y + 6}h56`} />
            {[156, 752, 766].map((x) => (
              <rect key={x} x={x} y={y - 5} width="10" height="10" rx="2" />
            ))}
            <circle cx="816" cy={y} r="5" />
            <path d={`M180 ${y}C290 ${y} 270 96 380 96M388 96C498 96 478 ${y} 588 ${y}`} />
          </g>
        ))}
        <path d="M384 40V152" />
      </g>
    </svg>
  );
}
