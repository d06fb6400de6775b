/** Text that grows while the user may have selected some of it. */

/** An attachment that shows `text` in an empty element. It replaces only the changed end: setting a node's whole text clears its selection. */
export const growingText =
  (text: string) =>
  (element: Element): void => {
    const node = (element.firstChild ?? element.appendChild(new Text())) as Text;
    const old = node.data;
    if (old === text) return;
    let same = 0;
    while (same < old.length && old[same] === text[same]) same += 1;
    node.replaceData(same, old.length - same, text.slice(same));
  };
