/** All kinds of resources, by their types in a configuration. */

import { imageResource } from "./image-resource.ts";
import { keyResource } from "./key-resource.ts";
import { networkResource } from "./network-resource.ts";
import { projectResource } from "./project-resource.ts";
import type { Resource } from "./resource.ts";
import { scheduleResource } from "./schedule-resource.ts";
import { vmResource } from "./vm-resource.ts";

export const resources: Readonly<Record<string, Resource>> = {
  blixard_vm: vmResource,
  blixard_image: imageResource,
  blixard_network: networkResource,
  blixard_project: projectResource,
  blixard_backup_schedule: scheduleResource,
  blixard_key: keyResource,
};
