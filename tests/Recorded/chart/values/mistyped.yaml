autoscaling: { enabeld: false }
