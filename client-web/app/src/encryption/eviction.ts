/**
 * Safari, like every browser on an iPhone, deletes a site's storage after seven days of use without a visit to the site. An application on
 * the Home Screen or in the Dock is exempt, and has its own storage.
 */

/** Where the user has to add the application to keep its keys; null if they are not at risk. */
export function safePlace({
  userAgent,
  maxTouchPoints,
  standalone,
}: {
  userAgent: string;
  maxTouchPoints: number;
  standalone?: boolean;
}): "homeScreen" | "dock" | null {
  if (standalone || !/iPhone|iPad|Macintosh.*Version\/.*Safari/.test(userAgent)) return null;
  // An iPad calls itself a Macintosh.
  return userAgent.includes("Macintosh") && !maxTouchPoints ? "dock" : "homeScreen";
}
