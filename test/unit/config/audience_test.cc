#include "config/audience.h"
