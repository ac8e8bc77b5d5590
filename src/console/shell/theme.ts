/** The light or dark theme. It follows the system until the user chooses one. */
const root = document.documentElement;

export function recallTheme(): void {
  root.dataset['theme'] = localStorage.getItem('theme') ?? '';
}

export function changeTheme(): void {
  const given = root.dataset['theme'];
  const isDark = given === '' ? matchMedia('(prefers-color-scheme: dark)').matches : given === 'dark';
  root.dataset['theme'] = isDark ? 'light' : 'dark';
  localStorage.setItem('theme', root.dataset['theme']);
}
