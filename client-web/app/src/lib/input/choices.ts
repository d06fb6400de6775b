/** The choices of a group of checkboxes after one of them has changed, in the order of `all`. */
export function withChoice<T>(all: readonly T[], chosen: readonly T[], changed: T, isOn: boolean): T[] {
  return all.filter((one) => (one === changed ? isOn : chosen.includes(one)));
}
